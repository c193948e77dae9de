package confirm_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestCallerWhoGivesUpLearnsTheOutcome(t *testing.T) {
	for _, applied := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			store := newServer()
			books := newSales(t, store)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			store.next = &fault{err: context.Canceled, applied: applied, meanwhile: cancel}
			require.NoError(t, books.sell(ctx))
			require.Equal(t, 1, books.row().Value)
		})
	}
}
