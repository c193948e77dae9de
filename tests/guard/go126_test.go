package guard_test

import (
	"context"
	"encoding"
	"encoding/json"
	"fmt"
	"math/big"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/table"
)

type (
	inEuros struct {
		ID    string
		Price int `json:"price€,omitempty"` //nolint:staticcheck // Go 1.26 ignored this name
	}
	hostPort struct {
		netip.Addr
		Port int
	}
	appendsOnly struct{ cents int }
)

func (h hostPort) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%s:%d", h.Addr, h.Port), nil
}
func (a appendsOnly) AppendText(b []byte) ([]byte, error) { return fmt.Append(b, a.cents), nil }

// In these tests, a json.RawMessage stands for a value as a program encoded it.
func TestInputOfEitherGoReplaysOnlyForItself(t *testing.T) {
	t.Parallel()
	host := netip.MustParseAddr("192.0.2.1")
	for stored, inputs := range map[string][2]any{
		`{"ID":"a","Price":5}`:              {inEuros{"a", 5}, inEuros{"a", 6}},
		`{"ID":"a","price€":5}`:             {inEuros{"a", 5}, inEuros{"a", 6}},
		`{"a":[{"ID":"a","Price":5}]}`:      {map[string]any{"a": []any{&inEuros{"a", 5}}}, map[string]any{"a": []any{&inEuros{"a", 6}}}},
		`{"To":"","Amount":"192.0.2.1:80"}`: {transfer[hostPort]{Amount: hostPort{host, 80}}, transfer[hostPort]{Amount: hostPort{host, 443}}},
		`"192.0.2.1:80"`:                    {hostPort{host, 80}, hostPort{host, 443}},
		`["5"]`:                             {[]encoding.TextMarshaler{big.NewInt(5)}, []encoding.TextMarshaler{big.NewInt(6)}},
	} {
		for _, choice := range [][]idem.CallOption{nil, {idem.WithLossyJSON()}} {
			g := memoryGuard(t)
			_, err := idem.Do(t.Context(), g, order, json.RawMessage(stored), returns(1, nil))
			require.NoError(t, err)
			_, err = idem.Do(t.Context(), g, order, inputs[0], mustNotRun[int](t), append(choice, idem.WithRerunOnChange())...)
			require.NoError(t, err, stored)
			_, err = idem.Do(t.Context(), g, order, inputs[1], mustNotRun[int](t), choice...)
			require.ErrorIs(t, err, idem.ErrMismatch, stored)
		}
	}
}

func TestInputThatGo126ComparedInPartRunsNothing(t *testing.T) {
	t.Parallel()
	for stored, c := range map[string]struct {
		input   any
		options []idem.CallOption
		want    string
	}{
		`{"To":"","Amount":{}}`: {transfer[appendsOnly]{Amount: appendsOnly{5}}, nil, "remove the method AppendText or MarshalJSONTo from guard_test.appendsOnly"},
		`{"ID":"a","Price":5}`:  {inEuros{"a", 6}, []idem.CallOption{idem.WithCompareFields("ID", "price€")}, "the tag of guard_test.inEuros.Price"},
	} {
		g := memoryGuard(t)
		_, err := idem.Do(t.Context(), g, order, json.RawMessage(stored), returns(1, nil))
		require.NoError(t, err)
		_, err = idem.Do(t.Context(), g, order, c.input, mustNotRun[int](t), append(c.options, idem.WithRerunOnChange())...)
		requireRejected(t, err, c.want, stored)
		_, _, err = g.Predict(t.Context(), order, c.input, c.options...)
		requireRejected(t, err, c.want, stored)
	}
}

func TestChangedInputOfThisGoStillReruns(t *testing.T) {
	t.Parallel()
	for _, inputs := range [][2]any{{inEuros{"a", 5}, inEuros{"a", 6}}, {appendsOnly{5}, appendsOnly{6}}} {
		g := memoryGuard(t)
		for i, input := range inputs {
			res, err := idem.Do(t.Context(), g, order, input, returns(i, nil), idem.WithRerunOnChange())
			require.NoError(t, err)
			require.Equal(t, i, res.Value)
		}
	}
}

func TestValueOfEitherGoComesBackWhole(t *testing.T) {
	t.Parallel()
	type unnamed = struct {
		DecodeOnly
		Amount int
	}
	comesBack(t, `{"ID":"a","Price":5}`, inEuros{"a", 5})
	comesBack(t, `{"ID":"a","price€":5}`, inEuros{"a", 5})
	comesBack(t, `{"To":"","Amount":{"ID":"a","Amount":5}}`, transfer[unnamed]{Amount: unnamed{DecodeOnly{"a"}, 5}})
}

func comesBack[T any](t *testing.T, stored string, want T) {
	t.Helper()
	ctx, g, raw := t.Context(), memoryGuard(t), json.RawMessage(stored)
	_, err := idem.Do(ctx, g, order, nil, returns(raw, nil))
	require.NoError(t, err)
	res, err := idem.Do(ctx, g, order, nil, mustNotRun[T](t))
	require.NoError(t, err, stored)
	require.Equal(t, want, res.Value, "result")

	key := idem.Key{Scope: "steps", ID: "1"}
	_, err = idem.Do(ctx, g, key, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
		_, err := idem.Step(ctx, a, "pay", func(context.Context) (json.RawMessage, error) { return raw, nil })
		require.NoError(t, err)
		return 0, errDeclined
	})
	require.ErrorIs(t, err, errDeclined)
	res, err = idem.Do(ctx, g, key, nil, func(ctx context.Context, a *idem.Attempt) (T, error) {
		return idem.Step(ctx, a, "pay", func(context.Context) (zero T, _ error) { return zero, errDeclined })
	})
	require.NoError(t, err, stored)
	require.Equal(t, want, res.Value, "step")

	before, err := table.New[json.RawMessage](g.Store(), "rows")
	require.NoError(t, err)
	_, err = before.Insert(ctx, "1", raw)
	require.NoError(t, err)
	rows, err := table.New[T](g.Store(), "rows", table.WithLossyJSON())
	require.NoError(t, err)
	row, err := rows.Get(ctx, "1")
	require.NoError(t, err, stored)
	require.Equal(t, want, row.Value, "row")
}
