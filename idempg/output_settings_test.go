package idempg_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// unusualOutput makes the server print bytea and times in forms that pgx cannot parse.
const unusualOutput = "bytea_output=escape DateStyle='SQL, DMY' TimeZone=Asia/Kolkata"

// TestOutputSettings repeats other tests with unusualOutput. The other query modes of pgx receive
// binary results, like cache_statement.
func TestOutputSettings(t *testing.T) {
	for _, mode := range []string{"cache_statement", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			substitutes.Store(t.Name(), poolWith(t, unusualOutput+" pool_max_conns=16 default_query_exec_mode="+mode))
			t.Cleanup(func() { substitutes.Delete(t.Name()) })
			t.Run("event", testEventIsUnchanged)
			t.Run("DoTx", TestDoTx)
			t.Run("inbox", TestInboxMark)
			t.Run("former marks", TestInboxFormerMarks)
			t.Run("conformance", func(t *testing.T) {
				needs.Time(t)
				t.Run("store", TestStore)
				t.Run("secret", TestSecretOfAnotherStore)
				t.Run("session", TestCloseEndsSession)
				t.Run("DoTx", TestDoTxFails)
				t.Run("inbox", TestInbox)
				t.Run("outbox", TestOutbox)
			})
		})
	}
}

func testEventIsUnchanged(t *testing.T) {
	everyByte := []byte(`\x5c\\134`)
	for b := range 256 {
		everyByte = append(everyByte, byte(b))
	}
	o := freshOutbox(t)
	for i, payload := range [][]byte{everyByte, {}, nil} {
		e := event("a", i)
		e.Payload, e.CreatedAt = payload, time.Date(1999+20*i, 3, 4, 5, 6, 7, 891_234_000, time.UTC)
		appendEvents(t, o, e)
		waiting, err := o.List(t.Context(), 0, 10)
		require.NoError(t, err)
		require.Equal(t, e, waiting[i].Event)
		require.Zero(t, waiting[i].ParkedAt)
		require.Equal(t, waiting[0].Event.CreatedAt, stats(t, o).Oldest)
	}
}
