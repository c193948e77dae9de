package guard_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/saga"
	"github.com/idembolt/idem/table"
)

// cents is written as euros.
type cents int64

func (c *cents) MarshalJSON() ([]byte, error) { return json.Marshal(float64(*c) / 100) }

func (c *cents) UnmarshalJSON(data []byte) error {
	var euros float64
	err := json.Unmarshal(data, &euros)
	*c = cents(math.Round(euros * 100))
	return err
}

// grams is written as text.
type grams int

func (g *grams) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%x", int(*g)), nil }

func (g *grams) UnmarshalText(text []byte) error {
	n, err := strconv.ParseInt(string(text), 16, 32)
	*g = grams(n)
	return err
}

// money has an amount that only its methods show. They omit an amount of zero, and rename Note.
type money struct {
	Currency, Note string
	amount         int64
}

type moneyJSON struct {
	Currency string
	Remark   string `json:",omitempty"`
	Cents    int64  `json:",omitempty"`
}

func (m *money) MarshalJSON() ([]byte, error) {
	return json.Marshal(moneyJSON{m.Currency, m.Note, m.amount})
}

func (m *money) UnmarshalJSON(data []byte) error {
	var read moneyJSON
	err := json.Unmarshal(data, &read)
	*m = money{read.Currency, read.Remark, read.Cents}
	return err
}

type (
	wei             struct{ big.Int }
	transfer[T any] struct {
		To     string
		Amount T
	}
	price[T any]  struct{ Amount T }
	quoted[T any] struct {
		Amount T `json:",string"` //nolint:staticcheck // T is a number
	}
)

var noon = time.Date(2020, 2, 29, 12, 0, 0, 0, time.UTC)

func TestAmountsInEveryPosition(t *testing.T) {
	t.Parallel()
	inEveryPosition(t, "big.Int", func(n int64) big.Int { return *new(big.Int).Lsh(big.NewInt(n), 70) })
	inEveryPosition(t, "big.Rat", func(n int64) big.Rat { return *big.NewRat(n, 7) })
	inEveryPosition(t, "time.Time", func(n int64) time.Time { return noon.Add(time.Duration(n)) })
	inEveryPosition(t, "cents", func(n int64) cents { return cents(n) })
	inEveryPosition(t, "grams", func(n int64) grams { return grams(n) })
	inEveryPosition(t, "money", func(n int64) money { return money{Currency: "EUR", amount: n} })
	inEveryPosition(t, "embedded big.Int", func(n int64) wei { return wei{*big.NewInt(n)} })
}

func inEveryPosition[T any](t *testing.T, name string, of func(int64) T) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		survives(t, "alone", of)
		survives(t, "field", func(n int64) transfer[T] { return transfer[T]{"shop", of(n)} })
		survives(t, "pointer", func(n int64) *transfer[T] { return &transfer[T]{"shop", of(n)} })
		survives(t, "array", func(n int64) [2]T { return [2]T{of(1), of(n)} })
		survives(t, "slice", func(n int64) []T { return []T{of(1), of(n)} })
		survives(t, "map", func(n int64) map[int]*price[T] { return map[int]*price[T]{1: nil, 7: {of(n)}} })
	})
}

// payer counts the runs of one key.
type payer struct {
	t    *testing.T
	g    *idem.Guard
	runs int
}

func newPayer(t *testing.T) *payer {
	return &payer{t: t, g: guardOn(t, idem.NewMemoryStore(idem.MemoryConfig{}))}
}

func (p *payer) pay(input any, opts ...idem.CallOption) error {
	_, err := idem.Do(p.t.Context(), p.g, order, input, func(context.Context, *idem.Attempt) (int, error) {
		p.runs++
		return 0, nil
	}, opts...)
	return err
}

// survives checks a value as an input that is passed by pointer, and wherever a result is stored.
func survives[T any](t *testing.T, position string, of func(int64) T) {
	t.Run(position+" as input", func(t *testing.T) {
		p, first, same, other := newPayer(t), of(250), of(250), of(9000)
		require.NoError(t, p.pay(&first))
		require.NoError(t, p.pay(&same))
		require.ErrorIs(t, p.pay(&other), idem.ErrMismatch)
		require.Equal(t, 1, p.runs)
	})
	t.Run(position+" as result", func(t *testing.T) {
		ctx, want := t.Context(), of(250)
		g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, g.Close()) })
		key := func(id string) idem.Key { return idem.Key{Scope: "results", ID: id} }
		check := func(res idem.Result[T], err error) {
			t.Helper()
			require.NoError(t, err)
			require.Equal(t, want, res.Value)
		}

		lost := func(context.Context, *idem.Attempt) (T, error) { return of(0), idem.Unknown(errors.New("lost")) }
		_, err = idem.Do(ctx, g, key("settle"), nil, lost)
		require.Error(t, err)
		_, err = g.Settle(ctx, key("settle"), idem.Done(want), "seen")
		require.NoError(t, err)
		for range 2 {
			check(idem.Do(ctx, g, key("settle"), nil, lost))
			check(idem.Do(ctx, g, key("do"), nil, func(context.Context, *idem.Attempt) (T, error) { return want, nil }))
			check(idem.DoTx(ctx, g, key("tx"), nil, func(context.Context, *idem.Tx) (T, error) { return want, nil }))
		}

		var charged, refunded []T
		for _, end := range []error{errors.New("try again"), idem.Permanent(errors.New("sold out"))} {
			_, err = idem.Do(ctx, g, key("saga"), nil, saga.Func(func(ctx context.Context, s *saga.Saga) (int, error) {
				_, err := saga.Step(ctx, s, "charge",
					func(context.Context) (T, error) { charged = append(charged, want); return want, nil },
					func(_ context.Context, amount T) error { refunded = append(refunded, amount); return nil })
				require.NoError(t, err)
				return 0, end
			}))
			require.Error(t, err)
		}
		require.Equal(t, []T{want}, charged)
		require.Equal(t, charged, refunded)

		rows, err := table.New[T](g.Store(), "rows")
		require.NoError(t, err)
		_, err = rows.Insert(ctx, "1", want)
		require.NoError(t, err)
		row, err := rows.Get(ctx, "1")
		check(idem.Result[T]{Value: row.Value}, err)
		report, err := rows.Import(ctx, func(yield func(string, T) bool) { _ = yield("1", want) && yield("1", of(9000)) })
		require.NoError(t, err)
		require.Equal(t, [2]int{1, 1}, [2]int{report.Repeated, report.Duplicated})
	})
}
