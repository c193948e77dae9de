package stored

import (
	"testing"
	"time"

	"github.com/idembolt/idem"
)

// Server is a store on PostgreSQL or Redis.
type Server interface {
	idem.Store
	Close() error
}

// Connect opens a store with its own session. Its connections last until the process exits.
type Connect func(t *testing.T, sessionTimeout time.Duration) Server
