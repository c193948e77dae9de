package admin

import (
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/disk"
)

const (
	// spaceRetry is the pause between attempts to create the socket on a full disk.
	spaceRetry = time.Second
	// hopelessRetry is that pause while the volume is visibly full and unchanged. Even a failed
	// attempt writes to the file system's journal, which wears a memory card.
	hopelessRetry = 5 * time.Minute
)

// lastAttempt is when the socket was last tried, and the state of its volume just before.
type lastAttempt struct {
	at     time.Time
	volume disk.Space
}

func attemptNow(socket string) lastAttempt {
	return lastAttempt{time.Now(), disk.SpaceOf(filepath.Dir(socket))}
}

// allowsAnother reports whether an attempt is due. Any change counts, because root can use a volume
// that is full for others.
func (a lastAttempt) allowsAnother(volume disk.Space) bool {
	return !volume.Full || volume != a.volume || time.Since(a.at) >= hopelessRetry
}

// awaitSpace creates the socket when the disk has room. It returns nil if the server is closed
// first, or after it has reported another error.
func (s *socketServer) awaitSpace(g *idem.Guard, last lastAttempt) net.Listener {
	for {
		select {
		case <-s.api.closing:
			return nil
		case <-time.After(spaceRetry):
		}
		next := attemptNow(s.path)
		if !last.allowsAnother(next.volume) {
			continue
		}
		last = next
		l, err := listenPrivate(s.path)
		if err == nil {
			return l
		}
		if !disk.IsExhausted(err) {
			g.RecordEvent(idem.Event{Kind: idem.EventStoreError, Err: fmt.Errorf("the service has no admin socket until it restarts: %w", err)})
			return nil
		}
	}
}
