package main

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/unused"
)

func TestUnusedClaimIsUndone(t *testing.T) {
	s := startStores(t)
	t.Run("postgresql", func(t *testing.T) { unused.Check(t, s.postgres(t)) })
	t.Run("redis", func(t *testing.T) { unused.Check(t, s.redis(t)) })
}
