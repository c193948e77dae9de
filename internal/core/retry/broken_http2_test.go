package retry_test

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// The frame types and flags of RFC 9113.
const (
	frameData, frameHeaders, frameReset, frameSettings, frameGoAway = 0, 1, 3, 4, 7
	flagEndStream, flagEndHeaders                                   = 1, 4
	prefaceBytes, frameHeaderBytes                                  = 24, 9
)

func frame(kind, flags, stream byte, payload ...byte) []byte {
	return append([]byte{0, 0, byte(len(payload)), kind, flags, 0, 0, 0, stream}, payload...)
}

// serveFrames starts an HTTP/2 server that reads one request per connection, sends the answer and
// closes the connection. It returns the server's URL and its count of requests.
func serveFrames(t *testing.T, answer []byte) (string, *atomic.Int32) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, listener.Close()) })
	requests := new(atomic.Int32)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer func() { _ = conn.Close() }()
				if readRequest(conn) == nil {
					requests.Add(1)
					_, _ = conn.Write(slices.Concat(frame(frameSettings, 0, 0), answer))
					_ = conn.(*net.TCPConn).CloseWrite()
					_, _ = io.Copy(io.Discard, conn) // unread bytes would turn the close into a reset
				}
			}()
		}
	}()
	return "http://" + listener.Addr().String(), requests
}

func readRequest(conn net.Conn) error {
	_, err := io.CopyN(io.Discard, conn, prefaceBytes)
	for err == nil {
		var header [frameHeaderBytes]byte
		if _, err := io.ReadFull(conn, header[:]); err != nil {
			return err
		}
		_, err = io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(header[:])>>8))
		if header[3] == frameData && header[4]&flagEndStream != 0 {
			break
		}
	}
	return err
}

func TestHTTP2(t *testing.T) {
	status200 := frame(frameHeaders, flagEndHeaders, 1, 0x88)
	reset := func(code byte) []byte { return frame(frameReset, 0, 1, 0, 0, 0, code) }
	goAway := func(lastStream, code byte) []byte {
		return frame(frameGoAway, 0, 0, 0, 0, 0, lastStream, 0, 0, 0, code)
	}
	for name, c := range map[string]struct {
		answer   []byte
		text     string
		requests int32
	}{
		"closed":                   {nil, "unexpected EOF", 1},
		"stream reset":             {reset(2), "INTERNAL_ERROR", 1},
		"stream reset in the body": {slices.Concat(status200, reset(8)), "CANCEL", 1},
		"GOAWAY":                   {goAway(1, 0), "GOAWAY and closed", 1},
		"GOAWAY in the body":       {slices.Concat(status200, goAway(1, 2)), "GOAWAY and closed", 1},

		// These requests were not processed, but net/http keeps only the text of that proof.
		"GOAWAY before the request": {goAway(0, 11), "GOAWAY", 1},
		"refused stream":            {reset(7), "REFUSED_STREAM", 1},
	} {
		t.Run(name, func(t *testing.T) {
			address, requests := serveFrames(t, c.answer)
			g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
			for range 2 {
				_, err := idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: "1"}, nil, func(ctx context.Context, _ *idem.Attempt) ([]byte, error) {
					return postOverHTTP2(ctx, address)
				})
				require.ErrorContains(t, err, c.text)
			}
			require.Equal(t, c.requests, requests.Load())
		})
	}
}

func postOverHTTP2(ctx context.Context, address string) ([]byte, error) {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader("cents=1999"))
	if err != nil {
		return nil, err
	}
	request.GetBody = nil // turns off the retries of net/http
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	return io.ReadAll(response.Body)
}
