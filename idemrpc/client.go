package idemrpc

import (
	"context"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/genproto/googleapis/rpc/code"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/protocol"
)

// ClientConfig says which calls get a key and how they are tried again. Use it only with servers that heed keys: to send a
// call again whose connection has broken is right only there.
type ClientConfig struct {
	// Methods says which methods get a key, by the names of Config.Methods. Require and Allow mean that they do, Pass that
	// they do not. The default is every unary method that is not declared idempotent.
	Methods map[string]Mode
	// Tries is how often a call is sent at most, under one key. 0 means 4; 1 leaves retries to others, such as a service
	// config of gRPC.
	Tries int
	// Wait is how long the server is asked to wait for an earlier try that it still works on. 0 means 10 seconds; a
	// negative duration asks for an answer at once. Seconds count.
	Wait time.Duration
}

// Client puts keys on calls and sends them again. It is safe for concurrent use.
type Client struct {
	config   ClientConfig
	statusOf func(error) *statuspb.Status
}

// NewClient returns a Client for an adapter, whose protocol has received an error as statusOf says.
func NewClient(c ClientConfig, statusOf func(error) *statuspb.Status) *Client {
	if c.Tries <= 0 {
		c.Tries = 4
	}
	if c.Wait == 0 {
		c.Wait = 10 * time.Second
	}
	return &Client{config: c, statusOf: statusOf}
}

// WithKey returns a context whose guarded calls are sent under this key, 1 to 255 printable ASCII characters. A key stands
// for one call: its retries share the context or one derived from it, another call needs another key.
func WithKey(ctx context.Context, key string) context.Context { return protocol.WithKey(ctx, key) }

// Header returns the metadata to add to a call: none if it has a key already, and nil if it is to have none, so that Try is
// not for it. The key is that of the context (see WithKey, and idemhttp.WithIntent), else a random one; a stream gets only
// that of the context. It returns a *idem.KeyError for a key that cannot be sent. The call must not be sent then: it would
// not be protected.
func (c *Client) Header(ctx context.Context, call *Call) (http.Header, error) {
	mode := modeOf(c.config.Methods, call)
	if mode == Pass {
		return nil, nil
	}
	if len(call.Header[idemhttp.HeaderKey]) > 0 {
		return http.Header{}, nil
	}
	key, given := protocol.KeyOf(ctx)
	switch {
	case given:
		if err := protocol.ValidateKey(key); err != nil {
			return nil, err
		}
	case call.Stream:
		return nil, nil
	default:
		key = protocol.RandomKey()
	}
	h := http.Header{idemhttp.HeaderKey: {protocol.QuoteKey(key)}}
	if seconds := int(c.config.Wait / time.Second); seconds > 0 && len(call.Header["Prefer"]) == 0 {
		h["Prefer"] = []string{"wait=" + strconv.Itoa(seconds)}
	}
	return h, nil
}

// Try sends a unary call that has a key until it is answered for good, the tries are used up, or the time of ctx does not
// reach for another one.
func (c *Client) Try(ctx context.Context, send func() error) error {
	for try := 1; ; try++ {
		err := send()
		if err == nil || try >= c.config.Tries || ctx.Err() != nil {
			return err
		}
		pause, again := c.again(err, try)
		if deadline, ok := ctx.Deadline(); !again || ok && time.Until(deadline) <= pause {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
	}
}

// again says whether the same call may get another answer, and when to ask for it.
func (c *Client) again(err error, try int) (pause time.Duration, again bool) {
	st := c.statusOf(err)
	pause, invited := RetryDelay(st)
	if !invited {
		const first, longest = 100 * time.Millisecond, 5 * time.Second
		pause = min(first<<min(try-1, 10), longest)
		pause = pause/2 + rand.N(pause/2)
	}
	if info := reasonOf(st); info != nil {
		return pause, info.GetMetadata()["retryable"] == "true"
	}
	switch code.Code(st.GetCode()) {
	case code.Code_UNAVAILABLE:
		return pause, true
	case code.Code_RESOURCE_EXHAUSTED, code.Code_ABORTED:
		return pause, invited
	}
	return 0, false
}
