package human_test

import (
	"context"
	"errors"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/saga"
)

const masked = `Post "https://example.com/…": declined`

var errPost = &url.Error{Op: "Post", URL: "https://example.com/secret?key=secret", Err: errors.New("declined")}

// unencodable is a result that cannot be stored.
type unencodable struct{}

func (unencodable) MarshalJSON() ([]byte, error) { return nil, errPost }
func (*unencodable) UnmarshalJSON([]byte) error  { return nil }

func TestEveryStoredErrorIsMasked(t *testing.T) {
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	key := func(id string) idem.Key { return idem.Key{Scope: "charge", ID: id} }
	fail := func(id string, failure error, opts ...idem.CallOption) string {
		res, err := idem.Do(t.Context(), g, key(id), nil, func(context.Context, *idem.Attempt) (int, error) { return 0, failure }, opts...)
		require.Error(t, err)
		return res.Record.Error
	}
	publish := func(f func(context.Context, outbox.Event) error) (text string) {
		outbox.Settings{}.Attempt(t.Context(), f, outbox.Event{}, func(f *outbox.Failure) { text = f.Text })
		return text
	}
	stored := map[string]string{
		"unknown":     fail("unknown", idem.Unknown(errPost)),
		"permanent":   fail("permanent", idem.Permanent(errPost)),
		"kept":        fail("kept", errPost, idem.WithKeepFailure()),
		"dead letter": inbox.ReasonText(errPost),
		"publisher":   publish(func(context.Context, outbox.Event) error { return errPost }),
		"panic":       publish(func(context.Context, outbox.Event) error { panic(errPost) }),
	}
	resolved, err := g.Settle(t.Context(), key("unknown"), idem.FailedWith(0, errPost), "asked")
	require.NoError(t, err)
	stored["verdict"] = resolved.Error
	res, err := idem.Do(t.Context(), g, key("not kept"), nil, func(_ context.Context, a *idem.Attempt) (unencodable, error) {
		stored["remembered"] = a.RecallError(a.RememberError(errPost)).Error()
		return unencodable{}, nil
	})
	require.ErrorIs(t, err, idem.ErrValueNotKept)
	stored["not kept"] = res.Record.Error
	for name, text := range stored {
		t.Run(name, func(t *testing.T) { require.Contains(t, text, masked) })
	}
}

func TestCallerOfASagaGetsTheWholeCause(t *testing.T) {
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	_, err = idem.Do(t.Context(), g, idem.Key{Scope: "trip", ID: "1"}, nil, saga.Func(func(context.Context, *saga.Saga) (int, error) {
		return 0, idem.Permanent(errPost)
	}))
	var failed *idem.FailedError
	require.ErrorAs(t, err, &failed)
	require.ErrorIs(t, failed.Cause, errPost)
}
