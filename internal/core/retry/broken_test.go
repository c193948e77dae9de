package retry_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

const nothing, permanent, unknown = idem.OutcomeNothing, idem.OutcomePermanent, idem.OutcomeUnknown

func posted(err error) error { return &url.Error{Op: "Post", Err: err} }

func failedTo(op string, err error) error { return posted(&net.OpError{Op: op, Err: err}) }

var errReset = failedTo("read", os.NewSyscallError("read", syscall.ECONNRESET))

// cutStore has lost its connection.
type cutStore struct{ *idem.MemoryStore }

func (cutStore) Get(context.Context, idem.Key) (idem.Record, error) { return idem.Record{}, errReset }

func nestedStoreError(t *testing.T) error {
	g, err := idem.New(cutStore{idem.NewMemoryStore(idem.MemoryConfig{})})
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	_, err = idem.Do(t.Context(), g, idem.Key{Scope: "inner", ID: "1"}, nil, func(context.Context, *idem.Attempt) (int, error) { return 0, nil })
	require.ErrorIs(t, err, errReset)
	return err
}

func TestOutcomes(t *testing.T) {
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	plain, ofStore := errors.New("plain"), nestedStoreError(t)
	unavailable := fmt.Errorf("%w: %w", idem.ErrUnavailable, errReset)
	always := func(o idem.Outcome) idem.Classifier { return func(error) idem.Outcome { return o } }

	for name, c := range map[string]struct {
		err      error
		classify idem.Classifier
		do, tx   idem.Outcome
	}{
		"reset":                 {err: errReset, do: unknown, tx: nothing},
		"closed by the server":  {err: posted(io.EOF), do: unknown, tx: nothing},
		"closed locally":        {err: failedTo("write", net.ErrClosed), do: unknown, tx: nothing},
		"route lost":            {err: failedTo("read", syscall.EHOSTUNREACH), do: unknown, tx: nothing},
		"reset on Windows":      {err: failedTo("read", os.NewSyscallError("wsarecv", syscall.Errno(10054))), do: unknown, tx: nothing},
		"closed before a reply": {err: fmt.Errorf("read: %w", io.EOF), do: unknown, tx: nothing},
		"output left open":      {err: exec.ErrWaitDelay, do: unknown, tx: nothing},
		"broken pipe":           {err: &os.PathError{Op: "write", Err: syscall.EPIPE}, do: unknown, tx: nothing},
		"truncated JSON stream": {err: json.NewDecoder(strings.NewReader(`{"id"`)).Decode(new(any)), do: unknown, tx: nothing},

		"incomplete JSON document": {err: json.Unmarshal([]byte(`{"id"`), new(any)), do: nothing, tx: nothing},
		"unreadable file":          {err: &os.PathError{Op: "read", Err: syscall.EISDIR}, do: nothing, tx: nothing},
		"refused":                  {err: failedTo("dial", syscall.ECONNREFUSED), do: nothing, tx: nothing},
		"refused datagram":         {err: failedTo("read", syscall.ECONNREFUSED), do: nothing, tx: nothing},
		"no route":                 {err: failedTo("dial", syscall.EHOSTUNREACH), do: nothing, tx: nothing},
		"reset while dialing":      {err: failedTo("dial", syscall.ECONNRESET), do: nothing, tx: nothing},
		"reset by the name server": {err: failedTo("dial", &net.DNSError{UnwrapErr: errReset}), do: nothing, tx: nothing},
		"no handshake with proxy":  {err: failedTo("proxyconnect", io.EOF), do: nothing, tx: nothing},
		"no SOCKS proxy":           {err: failedTo("socks connect", io.EOF), do: nothing, tx: nothing},
		"unknown host":             {err: posted(&net.DNSError{IsNotFound: true}), do: nothing, tx: nothing},
		"malformed URL":            {err: &url.Error{Op: "parse", Err: plain}, do: nothing, tx: nothing},
		"rejected certificate":     {err: posted(&tls.CertificateVerificationError{Err: plain}), do: nothing, tx: nothing},
		"mark of a transport":      {err: posted(idem.Retryable(plain)), do: nothing, tx: nothing},

		"malformed answer":       {err: fmt.Errorf("charge: %w", posted(plain)), do: unknown, tx: nothing},
		"TLS alert":              {err: failedTo("remote error", plain), do: unknown, tx: nothing},
		"only one try is unsent": {err: posted(errors.Join(plain, &net.OpError{Op: "dial", Err: plain})), do: unknown, tx: nothing},

		"store of a nested call": {err: ofStore, do: nothing, tx: nothing},
		"unavailable store":      {err: unavailable, do: nothing, tx: nothing},
		"poisoned store":         {err: &idem.PoisonedError{Cause: io.ErrUnexpectedEOF}, do: nothing, tx: nothing},
		"undecodable step":       {err: fmt.Errorf("%w: %w", idem.ErrUndecodable, io.ErrUnexpectedEOF), do: nothing, tx: nothing},
		"store and reset":        {err: errors.Join(ofStore, unavailable, errReset), do: unknown, tx: nothing},
		"store and Permanent":    {err: errors.Join(unavailable, idem.Permanent(plain)), do: permanent, tx: permanent},

		"marked Retryable":       {err: idem.Retryable(errReset), do: nothing, tx: nothing},
		"marked Permanent":       {err: idem.Permanent(errReset), do: permanent, tx: permanent},
		"marked Unknown":         {err: idem.Unknown(errReset), do: unknown, tx: unknown},
		"nested interruption":    {err: &idem.InterruptedError{Cause: errReset}, do: unknown, tx: unknown},
		"reset and Retryable":    {err: errors.Join(idem.Retryable(plain), errReset), do: unknown, tx: nothing},
		"reset and Permanent":    {err: errors.Join(idem.Permanent(plain), errReset), do: unknown, tx: permanent},
		"reset and failure":      {err: errors.Join(&idem.FailedError{}, errReset), do: unknown, tx: permanent},
		"reset and interruption": {err: errors.Join(&idem.InterruptedError{}, errReset), do: unknown, tx: unknown},

		"classifier: harmless":       {err: errors.Join(idem.Retryable(plain), errReset), classify: always(nothing), do: nothing, tx: nothing},
		"classifier: always unknown": {err: errReset, classify: always(unknown), do: unknown, tx: unknown},
	} {
		t.Run(name, func(t *testing.T) {
			if c.classify == nil {
				c.classify = idem.Classify
				require.Equal(t, c.do, idem.Classify(c.err))
			}
			do, tx := idem.Key{Scope: "do", ID: name}, idem.Key{Scope: "tx", ID: name}
			_, _ = idem.Do(t.Context(), g, do, nil, func(context.Context, *idem.Attempt) (int, error) { return 0, c.err }, idem.WithClassifier(c.classify))
			_, _ = idem.DoTx(t.Context(), g, tx, nil, func(context.Context, *idem.Tx) (int, error) { return 0, c.err }, idem.WithClassifier(c.classify))
			for key, want := range map[idem.Key]idem.Outcome{do: c.do, tx: c.tx} {
				rec, _ := g.Store().Get(t.Context(), key)
				require.Equal(t, map[idem.Outcome]idem.State{permanent: idem.Failed, unknown: idem.Interrupted}[want], rec.State, key)
			}
		})
	}
}

func TestAnswerThatIsCutAtAnyByteIsUnknown(t *testing.T) {
	const answer = "HTTP/1.1 201 Created\r\nLocation: /charges/1\r\nContent-Length: 2\r\n\r\nok"
	var keep atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); assert.NoError(t, err) {
			_, _ = io.WriteString(conn, answer[:keep.Load()])
			_ = conn.Close()
		}
	}))
	defer server.Close()
	for n := range int64(len(answer)) {
		keep.Store(n)
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL, nil)
		require.NoError(t, err)
		response, err := server.Client().Do(request)
		if err == nil {
			_, err = io.ReadAll(response.Body)
			require.NoError(t, response.Body.Close())
		}
		require.Equal(t, unknown, idem.Classify(err), "after %d bytes: %v", n, err)
	}
}
