package idemredis_test

import (
	"io"
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/indexing"
)

func TestIndexingHasAnOwner(t *testing.T) {
	t.Parallel()
	indexing.Run(t, func(t *testing.T) (idem.Store, io.Closer) {
		store := open(t, startServer(t).client(), idemredis.Config{})
		return store, store
	})
}
