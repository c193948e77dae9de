package proxy

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/idembolt/idem/internal/platform/disk"
)

// The defaults of idemhttp, which reads the body again after it is verified.
const (
	defaultMaxBody = 10 << 20
	bodyMemory     = 64 << 10
	bodyTime       = 2 * time.Minute
)

// verifier passes only correctly signed requests to a route's middleware. It has no access to records.
type verifier struct {
	verification
	maxBody  int64
	rejecter *rejecter
	counts   *signatureCounts
	next     http.Handler
}

func newVerifier(r *Route, j *rejecter, counts *signatureCounts, next http.Handler) *verifier {
	v := &verifier{verification: r.verification, maxBody: defaultMaxBody, rejecter: j, counts: counts, next: next}
	if r.maxBody != nil {
		v.maxBody = *r.maxBody
	}
	return v
}

func (v *verifier) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	headers, why := v.scheme.read(r.Header, time.Now())
	if why != nil {
		v.reject(w, r, why)
		return
	}
	body := new(heldBody)
	defer body.close()
	if why = v.readBody(w, r, body); why == nil {
		why = headers.check(*v.keys, body)
	}
	if why != nil {
		v.reject(w, r, why)
		return
	}
	r = r.WithContext(r.Context())
	r.Body = body.reader()
	v.next.ServeHTTP(w, r)
}

func (v *verifier) reject(w http.ResponseWriter, r *http.Request, why *rejection) {
	if why.Status == http.StatusUnauthorized {
		v.counts.rejected(r.Header)
	}
	v.rejecter.reject(w, r, why)
}

// readBody reads a body within the limits of size and time.
func (v *verifier) readBody(w http.ResponseWriter, r *http.Request, body *heldBody) *rejection {
	if r.ContentLength > v.maxBody {
		return bodyTooLarge
	}
	conn := http.NewResponseController(w)
	_ = conn.SetReadDeadline(time.Now().Add(bodyTime)) // every connection of the server supports it
	err := body.fill(http.MaxBytesReader(w, r.Body, v.maxBody), r.ContentLength)
	switch {
	case err == nil:
		_ = conn.SetReadDeadline(time.Time{})
		return nil
	case errors.As(err, new(*http.MaxBytesError)):
		return bodyTooLarge
	case errors.As(err, new(*os.PathError)):
		return noSpace
	case errors.Is(err, os.ErrDeadlineExceeded):
		return bodyTooSlow
	}
	return bodyBroken
}

// heldBody keeps the start of a body in memory and the rest in a temporary file. It must be closed.
type heldBody struct {
	start    bytes.Buffer
	file     *os.File
	fileSize int64
}

// fill reads a body of the announced length, which is -1 if unknown.
func (b *heldBody) fill(body io.Reader, announced int64) error {
	const trusted = 8 << 10 // an announcement alone must not occupy much memory
	b.start.Grow(int(min(announced, trusted)) + bytes.MinRead)
	n, err := b.start.ReadFrom(io.LimitReader(body, bodyMemory))
	if err != nil || n < bodyMemory {
		return err
	}
	if b.file, err = disk.CreateUnlinked("", "idemctl-body-"); err != nil {
		return err
	}
	b.fileSize, err = io.Copy(b.file, body)
	return err
}

func (b *heldBody) reader() io.ReadCloser {
	if b.file == nil {
		return io.NopCloser(bytes.NewReader(b.start.Bytes()))
	}
	return io.NopCloser(io.MultiReader(bytes.NewReader(b.start.Bytes()), io.NewSectionReader(b.file, 0, b.fileSize)))
}

func (b *heldBody) close() {
	if b.file != nil {
		_ = b.file.Close()
	}
}
