package guard_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"path/filepath"
	"slices"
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
	dated[T any] struct {
		time.Time
		Amount T `json:",omitzero"`
	}
	price[T any] struct{ Amount T }
	fee[T any]   struct{ Amount T }
	tied[T any]  struct {
		price[T]
		*fee[T]
		To string
	}
	shadowed[T any] struct {
		price[T]
		Amount string
	}
	signed[T any] struct {
		dated[T]
		By string
	}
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
	inEveryPosition(t, "key", func(n int64) map[grams]int { return map[grams]int{grams(n): 1, 1: 2} })
	inEveryPosition(t, "embedded big.Int", func(n int64) wei { return wei{*big.NewInt(n)} })
}

func inEveryPosition[T any](t *testing.T, name string, of func(int64) T) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		survives(t, "alone", "", of)
		survives(t, "field", "Amount", func(n int64) transfer[T] { return transfer[T]{"shop", of(n)} })
		survives(t, "pointer", "Amount", func(n int64) *transfer[T] { return &transfer[T]{"shop", of(n)} })
		survives(t, "array", "input", func(n int64) [2]T { return [2]T{of(1), of(n)} })
		survives(t, "slice", "input", func(n int64) []T { return []T{of(1), of(n)} })
		survives(t, "map", "<net>", func(n int64) map[string]T { return map[string]T{"tax": of(1), "<net>": of(n)} })
		survives(t, "map in a slice", "input", func(n int64) []map[int]price[T] { return []map[int]price[T]{nil, {7: {of(n)}}} })
		if v := any(of(0)); v == cents(0) || v == grams(0) {
			survives(t, "quoted", "Amount", func(n int64) quoted[T] { return quoted[T]{of(n)} })
		}

		compared(t, "any", "Amount", func(n int64) any { return transfer[any]{"shop", of(n)} })
		compared(t, "map of any", "Amount", func(n int64) any { return map[string]any{"To": 1, "Amount": []any{nil, of(n)}} })
		compared(t, "beside a time", "Amount", func(n int64) any { return dated[T]{noon, of(n)} })
		compared(t, "pointer beside a time", "Amount", func(n int64) any { return &dated[T]{noon, of(n)} })
		compared(t, "beside an inner time", "Amount", func(n int64) any { return signed[T]{dated[T]{noon, of(n)}, "me"} })
		compared(t, "tied", "Amount", func(n int64) any { return tied[T]{fee: &fee[T]{of(n)}} })
		compared(t, "shadowed", "Amount", func(n int64) any { return shadowed[T]{price: price[T]{of(n)}} })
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

// asJSON returns an input that has the fingerprint of v without its hidden values.
func asJSON(t *testing.T, v any) json.RawMessage {
	data, err := json.Marshal(v)
	require.NoError(t, err)
	return data
}

// compared checks an input. A mismatch must name part, unless that is empty.
func compared(t *testing.T, position, part string, of func(int64) any) {
	t.Run(position+" as input", func(t *testing.T) {
		choices := [][]idem.CallOption{nil}
		if part == "Amount" {
			choices = append(choices, []idem.CallOption{idem.WithCompareFields("Amount")})
		}
		for _, opts := range choices {
			for _, first := range []int64{0, 250} {
				p := newPayer(t)
				require.NoError(t, p.pay(of(first), opts...))
				require.NoError(t, p.pay(of(first), opts...))
				var mismatch *idem.MismatchError
				require.ErrorAs(t, p.pay(of(9000), opts...), &mismatch)
				require.True(t, part == "" || slices.Equal(mismatch.Parts, []string{part}), mismatch.Parts)
				require.Equal(t, 1, p.runs)
			}

			old, rerun := newPayer(t), append(slices.Clone(opts), idem.WithRerunOnChange(), idem.WithSlidingRetention())
			require.NoError(t, old.pay(asJSON(t, of(250)), opts...))
			require.NoError(t, old.pay(of(250), rerun...))
			require.NoError(t, old.pay(of(250), opts...))
			require.Equal(t, 1, old.runs)
		}
		if part == "Amount" {
			p := newPayer(t)
			require.NoError(t, p.pay(of(250), idem.WithIgnoreFields("Amount")))
			require.NoError(t, p.pay(of(9000), idem.WithIgnoreFields("Amount")))
		}
	})
}

// survives checks a value as an input, and wherever a result is stored.
func survives[T any](t *testing.T, position, part string, of func(int64) T) {
	compared(t, position, part, func(n int64) any { return of(n) })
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

func TestHiddenValuesUnderChosenFields(t *testing.T) {
	t.Parallel()
	type noted struct {
		time.Time
		Amount int
		Note   string
	}
	ten := *big.NewInt(10)
	wide := func(amount int64, fields int) map[string]any {
		input := map[string]any{"zz": *big.NewInt(amount)}
		for i := range fields - 1 {
			input[strconv.Itoa(i)] = i
		}
		return input
	}
	ignore := func(name string) []idem.CallOption { return []idem.CallOption{idem.WithIgnoreFields(name)} }
	only := func(names ...string) []idem.CallOption { return []idem.CallOption{idem.WithCompareFields(names...)} }
	for name, c := range map[string]struct {
		first, retry any
		before, now  []idem.CallOption
		differs      []string
	}{
		"renamed by the method": {money{"EUR", "a", 1}, money{"EUR", "b", 1}, ignore("Note"), ignore("Note"), nil},
		"beside a renamed one":  {money{"EUR", "a", 1}, money{"EUR", "b", 2}, ignore("Note"), ignore("Note"), []string{"Cents"}},
		"named by the method":   {money{"EUR", "a", 1}, money{"EUR", "a", 2}, ignore("Cents"), ignore("Cents"), nil},
		"only by the method":    {money{"EUR", "a", 0}, money{"USD", "b", 2}, only("Cents"), only("Cents"), []string{"Cents"}},
		"in each element": {
			[1]transfer[money]{{"a", money{Note: "a"}}}, [1]transfer[money]{{"a", money{Note: "b"}}},
			ignore("Amount.Note"), ignore("Amount.Note"), nil,
		},
		"another element": {
			[2]price[big.Int]{{ten}, {ten}}, [2]price[big.Int]{{ten}, {}}, only("Amount"), only("0", "Amount"), []string{"0", "1"},
		},
		"narrowed":            {noted{noon, 1, "a"}, noted{noon, 1, "b"}, nil, ignore("Note"), nil},
		"narrowed and other":  {noted{noon, 1, "a"}, noted{noon, 2, "b"}, nil, ignore("Note"), []string{"Amount"}},
		"narrowed to another": {transfer[big.Int]{"a", ten}, transfer[big.Int]{To: "a"}, nil, only("To"), nil},
		"narrowed to itself":  {transfer[big.Int]{"a", ten}, transfer[big.Int]{To: "b"}, nil, only("Amount"), []string{"Amount"}},
		"old and narrowed":    {asJSON(t, tied[int]{To: "a"}), tied[int]{To: "a"}, nil, ignore("Amount"), nil},
		"old and other":       {asJSON(t, transfer[big.Int]{"a", ten}), transfer[big.Int]{"b", ten}, nil, nil, []string{"To"}},
		"swapped":             {tied[int]{price[int]{1}, &fee[int]{2}, ""}, tied[int]{price[int]{2}, &fee[int]{1}, ""}, nil, nil, []string{"Amount"}},
		"64 fields":           {wide(1, 64), wide(2, 64), nil, nil, []string{"zz"}},
		"65 fields":           {wide(1, 65), wide(2, 65), nil, nil, []string{"other members"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPayer(t)
			require.NoError(t, p.pay(c.first, c.before...))
			err := p.pay(c.retry, c.now...)
			require.Equal(t, 1, p.runs)
			if c.differs == nil {
				require.NoError(t, err)
				return
			}
			var mismatch *idem.MismatchError
			require.ErrorAs(t, err, &mismatch)
			require.Equal(t, c.differs, mismatch.Parts)
		})
	}
}

// These fingerprints are a stored format: never update them.
func TestFingerprintsOfHiddenValues(t *testing.T) {
	t.Parallel()
	var got []string
	for _, input := range []any{
		*big.NewInt(10),
		transfer[big.Rat]{"shop", *big.NewRat(1, 3)},
		[]any{"a", map[int]big.Int{7: *big.NewInt(10)}},
		money{"EUR", "note", 10},
		dated[cents]{noon, 250},
		tied[int]{price: price[int]{1}},
	} {
		fp, err := idem.NewFingerprint([]byte("secret"), input)
		require.NoError(t, err)
		got = append(got, fmt.Sprint(fp, fp.Names()))
	}
	require.Equal(t, []string{
		"v1:f0d30260d085ae9f [input]",
		"v1:3929cc56a6847bfa [Amount To]",
		"v1:360e736d560e27dc [input]",
		"v1:a2763d3755550b7d [Cents Currency Note Remark input]",
		"v1:a043549e1395749b [Amount input]",
		"v1:b10781154355631e [Amount To input]",
	}, got)
}
