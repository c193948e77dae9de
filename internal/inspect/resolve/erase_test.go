package resolve_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

// TestErase has the records that package erasetest cannot get from a caller in this module.
func TestErase(t *testing.T) {
	t.Parallel()
	const (
		signed = " (uid 1000, at 2027-01-04T10:00:00Z)"
		// These are the bytes of idemrpc.Reply.MarshalBinary. The code 5 is NOT_FOUND.
		reply         = "\x08\x01\x1a\x01T\x22\x06secret"
		errorReply    = "\x08\x01\x12\x0a\x08\x05\x12\x06secret\x1a\x01T\x22\x06secret"
		errorCodeOnly = "\x08\x01\x12\x18\x08\x05\x12\x14its error was erased"
	)
	response := func(r idemhttp.Response) string {
		value, err := r.MarshalBinary()
		require.NoError(t, err)
		return string(value)
	}
	request, err := idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "method"}, {Name: "path"}, {Name: "query"}})
	require.NoError(t, err)
	ok, empty := response(idemhttp.Response{Status: http.StatusOK, Body: []byte("secret")}), response(idemhttp.Response{Status: http.StatusNoContent})

	type content struct {
		value, note string
		omitted     int64
	}
	for name, c := range map[string]struct {
		kind          string
		failed, ofApp bool
		before, after content
	}{
		"reply":                  {kind: "rpc", before: content{value: reply}, after: content{omitted: 1}},
		"error reply":            {kind: "rpc", failed: true, before: content{value: errorReply}, after: content{value: errorCodeOnly}},
		"completed error reply":  {kind: "rpc", before: content{value: errorReply}, after: content{value: errorCodeOnly}},
		"truncated reply":        {kind: "rpc", before: content{value: errorReply[:4]}, after: content{omitted: 1}},
		"failure with status OK": {kind: "http", failed: true, before: content{value: ok}, after: content{omitted: 1}},
		"status alone":           {kind: "http", before: content{value: empty}, after: content{value: empty}},
		"application's response": {
			kind: "http", ofApp: true, before: content{value: ok},
			after: content{value: response(idemhttp.Response{Status: http.StatusOK, Omitted: idemhttp.Withheld, Length: 6}), omitted: 1},
		},
		"application's run": {kind: "run", ofApp: true, before: content{value: `{"exit_code":0}`}, after: content{omitted: 1}},
		"handled message":   {kind: "inbox", before: content{value: "{}"}, after: content{value: "{}"}},
		"imported byte":     {kind: "imported", before: content{value: "1", note: "imported"}, after: content{omitted: 2, note: "imported"}},
		"marked as done":    {before: content{note: note.MarkedDone}, after: content{note: note.MarkedDone}},
		"respelled reason": {
			before: content{note: note.MarkRespelled("resolved: secret (uid 7, at secret)" + signed)},
			after:  content{note: note.MarkRespelled("resolved: its reason was erased" + signed)},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := idem.NewMemoryStore(idem.MemoryConfig{})
			rec := idem.Record{
				Key: idem.Key{Scope: "inbox:s", ID: "1"}, Kind: c.kind, State: idem.Completed, ExpiresAt: time.Now().Add(time.Hour),
				Value: []byte(c.before.value), Note: c.before.note,
			}
			if c.failed {
				rec.State, rec.ErrorNames = idem.Failed, []string{"declined"}
			}
			if !c.ofApp {
				rec.Fingerprint = request
			}
			old, err := s.Create(t.Context(), rec)
			require.NoError(t, err)
			for call := range 2 {
				require.NoError(t, resolve.Erase(t.Context(), s, resolve.Target{Key: old.Key, Version: old.Version}))
				got, err := s.Get(t.Context(), rec.Key)
				require.NoError(t, err)
				require.Equal(t, c.after, content{string(got.Value), got.Note, got.ValueOmitted})
				require.Equal(t, rec.State, got.State)
				require.Equal(t, rec.ErrorNames, got.ErrorNames)
				require.Equal(t, call == 0 && c.before != c.after, got.Version != old.Version, "only a change is written")
				old = got
			}
		})
	}
}

func TestEraseRemovesTheLastErrorOfAHealedKey(t *testing.T) {
	t.Parallel()
	s := idem.NewMemoryStore(idem.MemoryConfig{})
	old, err := s.Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: "s", ID: "1"}, State: idem.Completed, ExpiresAt: time.Now().Add(time.Hour),
		Failures: &idem.FailureHistory{Count: 2, LastError: "secret"},
	})
	require.NoError(t, err)
	for call := range 2 {
		require.NoError(t, resolve.Erase(t.Context(), s, resolve.Target{Key: old.Key, Version: old.Version}))
		got, err := s.Get(t.Context(), old.Key)
		require.NoError(t, err)
		require.Equal(t, &idem.FailureHistory{Count: 2, LastError: "its error was erased"}, got.Failures)
		require.Equal(t, call == 0, got.Version != old.Version, "only a change is written")
		old = got
	}
}
