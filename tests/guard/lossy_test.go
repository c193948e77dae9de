package guard_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/saga"
	"github.com/idembolt/idem/table"
)

type (
	withUnexported struct {
		To     string
		amount int
	}
	besideTime struct {
		time.Time
		Amount int
	}
	besideText struct {
		netip.Addr
		Port int
	}
	ownMethods struct {
		time.Time
		Amount int
	}
	shadowing struct {
		price[int]
		Amount string
	}
	withLocks struct {
		sync.Mutex
		Amount int
		mu     *sync.RWMutex //nolint:unused // its type is the point
		_      int
		marker struct{} //nolint:unused // its type is the point
		cache  string   `json:"-"` //nolint:unused // its tag is the point
	}
	message struct {
		Amount                          int
		state, sizeCache, unknownFields int //nolint:unused // their names are the point
	}
	opaqueMessage struct {
		state, xxx_hidden_Amount int //nolint:unused,staticcheck,revive // their names are the point
	}
	encodeOnly        struct{ cents int }
	pointerEncodeOnly struct{ Cents int }
	// DecodeOnly is embedded, and the decoder needs an exported type for that.
	DecodeOnly    struct{ ID string }
	besideDecoder struct {
		DecodeOnly
		Amount int
	}
	taggedDecoder struct {
		DecodeOnly `json:"d"`
		Amount     int
	}
	withExtra struct {
		Extra map[string]int `json:",embed"` //nolint:staticcheck // an option of Go 1.27
	}
	vanishing   struct{ Cents int }
	withDropped struct {
		vanishing `json:"price,omitzero"`
	}
	chain struct {
		Next  *chain
		Note  string
		nonce int //nolint:unused // its name is the point
	}
)

func (o ownMethods) MarshalJSON() ([]byte, error)     { return json.Marshal(o.Amount) }
func (o *ownMethods) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &o.Amount) }
func (v vanishing) IsZero() bool                      { return v.Cents == 0 }
func (*message) ProtoReflect()                        {}
func (*opaqueMessage) ProtoReflect()                  {}
func (e encodeOnly) MarshalJSON() ([]byte, error)     { return json.Marshal(e.cents) }
func (p *pointerEncodeOnly) MarshalJSON() ([]byte, error) {
	return json.Marshal(*p)
}

func (d *DecodeOnly) UnmarshalJSON(data []byte) error {
	type fields DecodeOnly
	return json.Unmarshal(data, (*fields)(d))
}

// Each row has a part of the error for an input and for a result, or nothing if that is accepted.
func TestTypesAreWholeOrRejected(t *testing.T) {
	t.Parallel()
	const (
		unexported = "withUnexported.amount is unexported"
		hidden     = "is hidden by the JSON method of the embedded"
		pointer    = "use *big.Int"
	)
	judged(t, withUnexported{}, unexported, unexported)
	judged(t, (*withUnexported)(nil), unexported, unexported)
	judged(t, transfer[[]withUnexported]{}, unexported, unexported)
	judged(t, url.URL{}, "url.Userinfo.username", "url.Userinfo.username")
	judged(t, chain{}, "nonce", "nonce")
	judged(t, besideTime{}, "besideTime.Amount "+hidden, "besideTime.Amount "+hidden)
	judged(t, &besideText{}, hidden, hidden)
	judged(t, shadowing{}, "competes with", "competes with")
	judged(t, &opaqueMessage{}, "xxx_hidden_Amount", "xxx_hidden_Amount")
	judged(t, transfer[big.Int]{}, pointer, "")
	judged(t, cents(250), "needs a pointer", "")
	judged(t, encodeOnly{}, "", "encodeOnly.cents is unexported")
	judged(t, &pointerEncodeOnly{}, "", "give it an UnmarshalJSON")
	judged(t, besideDecoder{}, "", "besideDecoder.Amount "+hidden)
	judged(t, map[string]big.Int{}, pointer, "encoded without it: "+pointer)
	judged(t, map[grams]int{}, "", "encoded without it")

	judged(t, struct {
		DecodeOnly
		Amount int
	}{}, "", "give that field a name")
	judged(t, taggedDecoder{}, "", "give that field a name in Go")
	judged(t, withExtra{}, "only WithLossyJSON keeps them", "only WithLossyJSON keeps them")
	judged(t, withDropped{}, "cannot call its methods", "cannot call its methods")
	judged(t, map[besideText]int{}, hidden, hidden)

	judged(t, map[json.Number]int{"1": 1}, "", "")
	judged(t, &withLocks{Amount: 1}, "", "")
	judged(t, &message{Amount: 1}, "", "")
	judged(t, ownMethods{Amount: 1}, "", "")
	judged(t, &transfer[big.Int]{}, "", "")
	judged(t, []big.Int{}, "", "")
	judged(t, sql.NullTime{Time: noon, Valid: true}, "", "")
	judged(t, sql.Null[int64]{V: 1, Valid: true}, "", "")
}

func TestLossyJSONAcceptsNoResultThatComesBackEmpty(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	for _, opts := range [][]idem.CallOption{nil, {idem.WithLossyJSON()}} {
		_, err := idem.Do(t.Context(), g, order, nil, mustNotRun[taggedDecoder](t), opts...)
		require.ErrorIs(t, err, idem.ErrInvalidInput)
		require.NotContains(t, err.Error(), "WithLossyJSON")
	}
	_, err := table.New[taggedDecoder](g.Store(), "rows", table.WithLossyJSON())
	require.ErrorIs(t, err, idem.ErrInvalidInput)

	const stored = `{"d":{"ID":"a"},"Amount":5}`
	type advised struct {
		D      DecodeOnly `json:"d"`
		Amount int
	}
	comesBack(t, stored, advised{DecodeOnly{"a"}, 5})
	comesBack(t, stored, struct { // the option does accept a struct without a name
		DecodeOnly `json:"d"`
		Amount     int
	}{DecodeOnly{"a"}, 5})
}

// remoteMemory makes the guard claim a key without reading it first, as on a server.
type remoteMemory struct{ *idem.MemoryStore }

func (remoteMemory) Remote() bool { return true }

func judged[T any](t *testing.T, value T, asInput, asResult string) {
	t.Run(fmt.Sprintf("%T", value), func(t *testing.T) {
		t.Parallel()
		ctx, runs := t.Context(), 0
		work := func(context.Context) (T, error) { runs++; return value, nil }
		do := func(ctx context.Context, _ *idem.Attempt) (T, error) { return work(ctx) }
		nothing := func(context.Context, *idem.Attempt) (int, error) { runs++; return 0, nil }
		type options = []idem.CallOption
		for name, way := range map[string]struct {
			want    string
			replays bool // a rejected type replays
			call    func(*idem.Guard, options) error
		}{
			"input": {asInput, true, func(g *idem.Guard, opts options) error {
				_, err := idem.Do(ctx, g, order, value, nothing, opts...)
				return err
			}},
			"input in an interface": {asInput, true, func(g *idem.Guard, opts options) error {
				_, err := idem.Do(ctx, g, order, map[string]any{"a": []any{1, value}}, nothing, opts...)
				return err
			}},
			"result": {asResult, true, func(g *idem.Guard, opts options) error {
				_, err := idem.Do(ctx, g, order, nil, do, opts...)
				return err
			}},
			"step": {asResult, false, func(g *idem.Guard, opts options) error {
				_, err := idem.Do(ctx, g, order, nil, saga.Func(func(ctx context.Context, s *saga.Saga) (int, error) {
					_, err := saga.Step(ctx, s, "pay", work, nil)
					return 0, err
				}), opts...)
				return err
			}},
		} {
			for store, g := range map[string]*idem.Guard{
				"file": openTxGuard(t), "server": guardOn(t, remoteMemory{idem.NewMemoryStore(idem.MemoryConfig{})}),
			} {
				where := name + " on a " + store
				if runs = 0; way.want == "" {
					require.NoError(t, errors.Join(way.call(g, nil), way.call(g, nil)), where)
					require.Equal(t, 1, runs, where)
					continue
				}
				requireRejected(t, way.call(g, nil), way.want, where)
				require.Zero(t, runs, where)
				if err := way.call(g, options{idem.WithLossyJSON()}); isGarbled(err) {
					require.Zero(t, runs, where)
					continue
				}
				if _, isEncodeOnly := any(value).(encodeOnly); isEncodeOnly || !way.replays {
					continue // a number cannot be read back into that struct
				}
				require.NoError(t, way.call(g, options{idem.WithRerunOnChange()}), where)
				requireRejected(t, way.call(g, options{idem.WithForce()}), way.want, where)
				require.NoError(t, way.call(g, nil), where)
				require.Equal(t, 1, runs, where)
			}
		}

		g := openTxGuard(t)
		_, _, predicted := g.Predict(ctx, order, value)
		_, hashed := idem.NewFingerprint(testSecret, value)
		_, inTx := idem.DoTx(ctx, g, txKey("tx"), nil, func(context.Context, *idem.Tx) (T, error) { return value, nil })
		_, inTable := table.New[T](g.Store(), "rows")
		_, _ = idem.Do(ctx, g, order, nil, returns(0, idem.Unknown(errDeclined)))
		_, resolved := g.Settle(ctx, order, idem.Done(value), "seen")
		for i, c := range []struct {
			err  error
			want string
		}{{predicted, asInput}, {hashed, asInput}, {inTx, asResult}, {inTable, asResult}, {resolved, asResult}} {
			if c.want == "" {
				require.NoError(t, c.err, i)
			} else {
				require.ErrorIs(t, c.err, idem.ErrInvalidInput, i)
			}
		}
	})
}

func isGarbled(err error) bool {
	return errors.Is(err, idem.ErrInvalidInput) && !errors.Is(err, idem.ErrValueNotKept)
}

func requireRejected(t *testing.T, err error, want, where string) {
	t.Helper()
	require.ErrorIs(t, err, idem.ErrInvalidInput, where)
	require.ErrorContains(t, err, want, where)
	require.False(t, inbox.IsFinal(err), where)
}

func TestLossyJSONKeepsGarbledResultsOut(t *testing.T) {
	t.Parallel()
	g := guardOn(t, idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithLossyJSON())
	_, err := idem.Do(t.Context(), g, order, nil, mustNotRun[map[string]cents](t))
	require.ErrorIs(t, err, idem.ErrInvalidInput)
	_, err = table.New[map[string]cents](g.Store(), "rows", table.WithLossyJSON())
	require.ErrorIs(t, err, idem.ErrInvalidInput)

	res, err := idem.Do(t.Context(), g, order, withUnexported{}, returns(withUnexported{"shop", 1}, nil))
	require.NoError(t, err)
	require.Equal(t, withUnexported{To: "shop"}, res.Value)
	_, err = table.New[withUnexported](g.Store(), "rows", table.WithLossyJSON())
	require.NoError(t, err)
}

func TestValueInAnInterfaceIsJudgedWhenItIsKnown(t *testing.T) {
	t.Parallel()
	g, value := memoryGuard(t), transfer[any]{"shop", withUnexported{}}
	_, err := idem.Do(t.Context(), g, order, nil, returns(value, nil))
	require.ErrorIs(t, err, idem.ErrValueNotKept)
	rows, err := table.New[transfer[any]](g.Store(), "rows")
	require.NoError(t, err)
	_, err = rows.Insert(t.Context(), "1", value)
	requireRejected(t, err, "amount is unexported", "row")
}

func TestUncomparedFieldsMayBeLost(t *testing.T) {
	t.Parallel()
	ignore, only := idem.WithIgnoreFields, idem.WithCompareFields
	for i, c := range []struct {
		input    any
		option   idem.CallOption
		accepted bool
	}{
		{withUnexported{}, ignore("amount"), true},
		{withUnexported{}, only("To"), true},
		{withUnexported{}, only(), true},
		{withUnexported{}, ignore("To"), false},
		{besideTime{}, ignore("Amount"), true},
		{transfer[big.Int]{}, ignore("Amount"), true},
		{transfer[big.Int]{}, only("Amount"), false},
		{[]transfer[withUnexported]{{}}, only("Amount.To"), true},
		{map[string]big.Int{"net": {}, "tax": {}}, ignore("net"), false},
		{chain{}, ignore("nonce"), false}, // the next link has one too
	} {
		err := newPayer(t).pay(c.input, c.option)
		require.Equal(t, c.accepted, err == nil, "row %d: %v", i, err)
	}
}

// Only a record that may have hidden values is compared without their parts.
func TestLossyInputsAreComparedByAllOfTheirJSON(t *testing.T) {
	t.Parallel()
	wide := func(id string) any {
		input := map[string]any{"zz": shadowing{Amount: id}}
		for i := range 63 {
			input[strconv.Itoa(i)] = i
		}
		return input
	}
	for name, inputs := range map[string][2]any{
		"field":     {transfer[shadowing]{Amount: shadowing{Amount: "a"}}, transfer[shadowing]{Amount: shadowing{Amount: "b"}}},
		"after nil": {transfer[*shadowing]{}, transfer[*shadowing]{Amount: &shadowing{}}},
		"whole":     {besideTime{Time: noon}, besideTime{}},
		"64 fields": {wide("a"), wide("b")},
	} {
		p := newPayer(t)
		require.NoError(t, p.pay(inputs[0], idem.WithLossyJSON()), name)
		require.NoError(t, p.pay(inputs[0], idem.WithLossyJSON()), name)
		require.ErrorIs(t, p.pay(inputs[1], idem.WithLossyJSON()), idem.ErrMismatch, name)
	}
}

func TestStringsAreComparedByTheirBytes(t *testing.T) {
	t.Parallel()
	const u, o = "M\xfcller", "M\xf6ller"
	for name, inputs := range map[string][2]any{
		"alone":       {u, o},
		"swapped":     {transfer[string]{u, o}, transfer[string]{o, u}},
		"key":         {map[string]int{u: 1}, map[string]int{o: 1}},
		"interface":   {map[string]any{"a": []any{u}}, map[string]any{"a": []any{o}}},
		"replacement": {u, "M\ufffdller"},
	} {
		p := newPayer(t)
		require.NoError(t, errors.Join(p.pay(inputs[0]), p.pay(inputs[0])), name)
		require.ErrorIs(t, p.pay(inputs[1]), idem.ErrMismatch, name)
	}
	p, ignore := newPayer(t), idem.WithIgnoreFields("To")
	require.NoError(t, errors.Join(p.pay(transfer[string]{u, u}, ignore), p.pay(transfer[string]{o, u}, ignore)))
	require.ErrorIs(t, p.pay(transfer[string]{u, o}, ignore), idem.ErrMismatch)
}

// These fingerprints are a stored format: never update them.
func TestFingerprintsBeyondJSON(t *testing.T) {
	t.Parallel()
	fp, err := idem.NewFingerprint([]byte("secret"), transfer[map[string][]string]{"\xff", map[string][]string{"\xfe": {"a", "\xfd"}}})
	require.NoError(t, err)
	require.Equal(t, "v1:a348edacf7b68224 [Amount To sha256:beyond JSON]", fmt.Sprint(fp, fp.Names()))
}

func TestLargeIntegersKeepTheirDigits(t *testing.T) {
	t.Parallel()
	type result struct {
		Fields map[string]price[any]
		List   []any
		Exact  *json.Number
	}
	small := json.Number("1")
	value := result{map[string]price[any]{"id": {int64(1<<53 + 1)}}, []any{1, 0.1, int64(1 << 53), map[string]any{"n": uint64(1<<64 - 1)}}, &small}
	want := result{
		map[string]price[any]{"id": {json.Number("9007199254740993")}},
		[]any{1.0, 0.1, float64(1 << 53), map[string]any{"n": json.Number("18446744073709551615")}}, &small,
	}
	g := memoryGuard(t)
	for range 2 {
		res, err := idem.Do(t.Context(), g, order, nil, returns(value, nil))
		require.NoError(t, err)
		require.Equal(t, want, res.Value)
	}
	rows, err := table.New[result](g.Store(), "rows")
	require.NoError(t, err)
	_, err = rows.Insert(t.Context(), "1", value)
	require.NoError(t, err)
	row, err := rows.Get(t.Context(), "1")
	require.NoError(t, err)
	require.Equal(t, want, row.Value)
}

func TestRepeatedStepNameLeavesTheKeyResumable(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]func(context.Context, *saga.Saga, string, func(context.Context) (int, error)) (int, error){
		"plain": func(ctx context.Context, s *saga.Saga, name string, fn func(context.Context) (int, error)) (int, error) {
			return idem.Step(ctx, s.Attempt(), name, fn)
		},
		"saga": func(ctx context.Context, s *saga.Saga, name string, fn func(context.Context) (int, error)) (int, error) {
			return saga.Step(ctx, s, name, fn, func(context.Context, int) error { return errors.New("nothing may be undone") })
		},
	} {
		g, uploaded := memoryGuard(t), []int{}
		upload := func(names ...string) error {
			_, err := idem.Do(t.Context(), g, order, nil, saga.Func(func(ctx context.Context, s *saga.Saga) (_ int, err error) {
				for i := 0; i < len(names) && err == nil; i++ {
					_, err = step(ctx, s, names[i], func(context.Context) (int, error) { uploaded = append(uploaded, i); return i, nil })
				}
				return 0, err
			}))
			return err
		}
		for range 2 {
			requireRejected(t, upload("a", "b", "a"), "an earlier step has that name", name)
		}
		require.NoError(t, upload("a", "b", "c"), name)
		require.Equal(t, []int{0, 1, 2}, uploaded, name)
	}
}

// Whether the option string and a pointer method agree depends on the version of Go.
func TestQuotedAmountFailsBeforeTheWorkOrNotAtAll(t *testing.T) {
	t.Parallel()
	want := quoted[cents]{250}
	res, err := idem.Do(t.Context(), memoryGuard(t), order, nil, returns(want, nil))
	if err != nil {
		requireRejected(t, err, "has the option string", "result")
		want = quoted[cents]{}
	}
	require.Equal(t, want, res.Value)
}

func TestInputThatShowsNoFieldIsRejected(t *testing.T) {
	t.Parallel()
	type params struct {
		Account string `json:"-"`
	}
	requireRejected(t, newPayer(t).pay(&params{"a"}), "every field of", "alone")
	require.NoError(t, newPayer(t).pay(transfer[*params]{To: "shop"}))
}
