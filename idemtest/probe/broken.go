package probe

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

// hangUp sends a whole request and closes the connection while the service works.
func (p *prober) hangUp(ctx context.Context, in intent) error {
	return p.breakOff(ctx, in, 0, p.usual/2)
}

// The least and the most time that a service is given to notice that a request has broken off.
const (
	shortestCut = 50 * time.Millisecond
	longestCut  = time.Second
)

// cutOff sends a request without the second half of its body and closes the connection. It returns when the service has had
// time to notice.
func (p *prober) cutOff(ctx context.Context, in intent) error {
	err := p.breakOff(ctx, in, (len(in.Body)+1)/2, 0)
	p.linger(ctx)
	return err
}

// linger gives the service time to finish a request whose response nobody waits for.
func (p *prober) linger(ctx context.Context) {
	retry.Sleep(ctx, min(shortestCut+2*p.usual, longestCut))
}

// breakOff sends a request without its last bytes, and closes the connection after a while without having read from it. It
// writes the request itself, since net/http does not tell when the last byte has left.
func (p *prober) breakOff(ctx context.Context, in intent, without int, after time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, p.config.Timeout)
	defer cancel()
	req, err := p.config.newRequest(ctx, in)
	if err != nil {
		return err
	}
	var text bytes.Buffer
	if err := req.Write(&text); err != nil {
		return fmt.Errorf("write the request: %w", err)
	}
	conn, err := p.dial(ctx, req.URL)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	p.requests.Add(1)
	if _, err := conn.Write(text.Bytes()[:text.Len()-without]); err == nil { // else the service has broken off itself
		retry.Sleep(ctx, after)
	}
	return nil
}

// dial opens a connection for HTTP/1.1.
func (p *prober) dial(ctx context.Context, u *url.URL) (net.Conn, error) {
	if u.Scheme == "https" {
		return (&tls.Dialer{Config: p.config.TLS}).DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")))
	}
	return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")))
}
