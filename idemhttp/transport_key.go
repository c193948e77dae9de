package idemhttp

import (
	"context"

	"github.com/idembolt/idem/internal/protocol"
)

// WithKey returns a context whose unsafe requests a Transport sends under the
// key. It must be 1 to 255 printable ASCII characters, spaces included; RoundTrip
// refuses any other. It is given bare, without the quotes it is sent in.
func WithKey(ctx context.Context, key string) context.Context {
	return protocol.WithKey(ctx, key)
}

// WithRandomKey returns a context whose unsafe requests a Transport sends under a fresh random
// key, every retry under the same one. It protects against what happens while the process
// lives; for restarts there are Intents.
func WithRandomKey(ctx context.Context) context.Context { return WithKey(ctx, protocol.RandomKey()) }

// WithIntent returns a context whose unsafe requests a Transport sends under the key of the
// intent. The zero Intent, which Begin returns beside an error, makes RoundTrip fail.
func WithIntent(ctx context.Context, in Intent) context.Context { return WithKey(ctx, in.Key) }
