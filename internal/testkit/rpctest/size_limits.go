package rpctest

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// Limits describes a server without a guard, and its client. Each size is in bytes.
type Limits struct {
	ClientReceive, ClientSend, ServerReceive, ServerSend int
	// Gzip compresses the request and the answer.
	Gzip bool
	// Request is the text that the client sends.
	Request string
	// Handle does the server's work, and returns the text of its answer.
	Handle func() string
}

// Limited is a client under test.
type Limited struct {
	// Start starts a server, and returns a function that calls it.
	Start func(*testing.T, Limits) func(context.Context) error
	// HidesSender means that the client reports the server's send limit exactly like its own.
	HidesSender bool
}

// SizeLimits checks what a message beyond each limit does to the key of a guarded caller.
func SizeLimits(t *testing.T, client Limited) {
	t.Helper()
	const limit, large, roomy = 1 << 10, 16 << 10, 1 << 20
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // any text that does not compress
	noise := make([]byte, large)
	for i := range noise {
		noise[i] = byte('a' + random.IntN(26))
	}
	for encoding, e := range map[string]struct {
		text         string
		gzip, shrunk bool // shrunk: the message fits until it is decompressed
	}{
		"identity":            {text: string(noise)},
		"gzip":                {text: string(noise), gzip: true},
		"after decompression": {text: strings.Repeat("x", large), gzip: true, shrunk: true},
	} {
		for name, c := range map[string]struct {
			lower                    func(*Limits)
			sends, works, interrupts bool
		}{
			"the client's receive limit": {func(l *Limits) { l.ClientReceive = limit }, false, true, true},
			"the server's send limit":    {func(l *Limits) { l.ServerSend = limit }, true, true, !client.HidesSender},
			"the client's send limit":    {func(l *Limits) { l.ClientSend = limit }, true, false, false},
			// It reads like the client's.
			"the server's receive limit": {func(l *Limits) { l.ServerReceive = limit }, false, false, true},
		} {
			if c.sends && e.shrunk {
				continue // a send limit applies to the compressed size
			}
			t.Run(encoding+"/"+name, func(t *testing.T) {
				var runs atomic.Int32
				limits := Limits{roomy, roomy, roomy, roomy, e.gzip, e.text, func() string {
					runs.Add(1)
					return e.text
				}}
				c.lower(&limits)
				call := client.Start(t, limits)
				guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
				require.NoError(t, err)
				defer func() { require.NoError(t, guard.Close()) }()
				_, err = idem.Do(t.Context(), guard, idem.Key{Scope: "render", ID: "17"}, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
					err := call(ctx)
					require.Regexp(t, "resource_exhausted|ResourceExhausted", err)
					return 0, err
				})
				require.Equal(t, c.interrupts, errors.Is(err, idem.ErrInterrupted), "%v", err)
				require.Equal(t, c.works, runs.Load() > 0)
			})
		}
	}
}
