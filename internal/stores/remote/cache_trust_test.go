package remote_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestSilentServerIsNotTrusted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := idem.NewMemoryStore(idem.MemoryConfig{})
		defer func() { _ = server.Close() }()
		p := newProcess(server)
		p.results.TrustUntil(time.Now().Add(time.Second))
		require.EqualValues(t, 1, p.do(t, "first"))
		require.Zero(t, p.do(t, "first"))
		time.Sleep(time.Second)
		require.EqualValues(t, 1, p.do(t, "first"))
		p.results.TrustUntil(time.Now().Add(time.Second))
		require.Zero(t, p.do(t, "first"))
	})
}
