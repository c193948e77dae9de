package idempg_test

import (
	"io"
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/indexing"
)

func TestIndexingHasAnOwner(t *testing.T) {
	indexing.Run(t, func(t *testing.T) (idem.Store, io.Closer) {
		pool := sharedPool(t)
		store := open(t, pool, idempg.Config{Schema: newSchema(t, pool)})
		return store, store
	})
}
