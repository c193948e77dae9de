package stored

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/table"
)

// amountCases returns the cases of values that encoding/json does not write in full. It skips a
// method with a pointer receiver where it cannot take the address, and omits a field that an
// embedded marshaler or a competing name hides.
func amountCases() Cases { return Join(amountInputs(), amountResults()) }

// transfer has its amount in a field.
type transfer[T any] struct {
	To     string
	Amount T
}

// money has an amount that only its JSON methods reveal.
type money struct {
	Currency string
	cents    int64
}

type moneyJSON struct {
	Currency string
	Cents    int64
}

func (m *money) MarshalJSON() ([]byte, error) { return json.Marshal(moneyJSON{m.Currency, m.cents}) }

func (m *money) UnmarshalJSON(data []byte) error {
	var decoded moneyJSON
	err := json.Unmarshal(data, &decoded)
	*m = money{decoded.Currency, decoded.Cents}
	return err
}

// cents is a number of euros in JSON.
type cents int64

func (c *cents) MarshalJSON() ([]byte, error) { return json.Marshal(float64(*c) / 100) }

func (c *cents) UnmarshalJSON(data []byte) error {
	var euros float64
	err := json.Unmarshal(data, &euros)
	*c = cents(math.Round(euros * 100))
	return err
}

// weight has an amount that only its MarshalText reveals.
type weight struct {
	Unit  string
	count int
}

func (w *weight) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%d %s", w.count, w.Unit), nil
}

// dated has the JSON of its time alone.
type dated struct {
	time.Time
	Amount int
}

type price struct{ Amount int }

type fee struct{ Amount int }

// competing has two fields named Amount, and its JSON has neither.
type competing struct {
	price
	fee
	To string
}

func amountInputs() Cases {
	ten, third := *big.NewInt(10), *big.NewRat(1, 3)
	noon := dated{time.Date(2020, 2, 29, 12, 0, 0, 0, time.UTC), 10}
	both := competing{price{10}, fee{1}, "shop"}
	return Cases{
		"amount-int":       amountInput(ten),
		"amount-rat":       amountInput(third),
		"amount-int-array": amountInput([2]big.Int{ten, ten}),
		"amount-rat-array": amountInput([2]big.Rat{third, third}),
		"amount-int-map":   amountInput(map[string]big.Int{"net": ten}),
		"amount-rat-map":   amountInput(map[string]big.Rat{"net": third}),
		"amount-int-any":   amountInput[any](ten),
		"amount-rat-any":   amountInput[any](third),
		"amount-money":     amountInput(money{"EUR", 10}),
		"amount-cents":     amountInput(cents(250)),
		"amount-text":      amountInput(weight{"kg", 10}),
		"amount-dated":     amountInput(noon),
		"amount-competing": amountInput(both),

		"whole-array":         retried([2]big.Int{ten, ten}),
		"whole-map":           retried(map[string]big.Rat{"net": third}),
		"whole-any":           retried(map[string]any{"To": "shop", "Amount": ten, "Rates": []any{third}}),
		"whole-money":         retried(money{"EUR", 10}),
		"whole-cents":         retried(cents(250)),
		"whole-text":          retried(weight{"kg", 10}),
		"whole-dated":         retried(noon),
		"whole-dated-pointer": retried(&noon),
		"whole-competing":     retried(both),
		"whole-addressable":   retried(&transfer[big.Int]{"shop", ten}),

		"whole-money-compared":     retried(money{"EUR", 10}, idem.WithCompareFields("Currency")),
		"whole-money-ignored":      retried(money{"EUR", 10}, idem.WithIgnoreFields("Currency")),
		"whole-competing-compared": retried(both, idem.WithCompareFields("To")),
		"whole-competing-ignored":  retried(both, idem.WithIgnoreFields("To")),
	}
}

// amountInput retries a transfer that is passed by value, with each choice of its fields.
func amountInput[T any](amount T) func(*Run) {
	in := transfer[T]{"shop", amount}
	return func(r *Run) {
		Cases{
			r.Key.ID + "/all":            retried(in),
			r.Key.ID + "/compare-amount": retried(in, idem.WithCompareFields("Amount")),
			r.Key.ID + "/compare-to":     retried(in, idem.WithCompareFields("To")),
			r.Key.ID + "/ignore-amount":  retried(in, idem.WithIgnoreFields("Amount")),
			r.Key.ID + "/ignore-to":      retried(in, idem.WithIgnoreFields("To")),
		}.Within(r)
	}
}

// retried requires that identical retries replay one record, also with the options that can rewrite
// it, and after they have had the chance.
func retried[T any](in T, choice ...idem.CallOption) func(*Run) {
	return func(r *Run) {
		work := &effects{run: r}
		call := func(opts ...idem.CallOption) idem.Record {
			res, err := idem.Do(r.Context(), r.Guard, r.Key, in, func(context.Context, *idem.Attempt) (string, error) {
				return r.Effect(), work.perform("pay")
			}, r.admit(append(opts, choice...)...)...)
			if err != nil || res.Value != "original" {
				r.Errorf("%s returned %q and %v, want the original result", r.Key, res.Value, err)
			}
			return res.Record
		}
		call()
		if r.Writing {
			work.expect("pay")
			return
		}
		call(idem.WithRerunOnChange(), idem.WithRetention(idem.API.Retention))
		// The longer retention makes a renewal due, except in a store whose clock is far behind the
		// fixture's.
		const year = 365 * 24 * time.Hour
		due := idem.StoreNow(r.Guard.Store()).Add(year)
		renewed := call(idem.WithSlidingRetention(), idem.WithRetention(year))
		r.Observe("kept for a year:", renewed.ExpiresAt.After(due))
		call(idem.WithRerunOnChange(), idem.WithSlidingRetention())
		call()
		work.expect()
	}
}

// amountResults covers values that an older store has wrong because they were passed by value, and
// those that it has right behind a pointer or in a slice.
func amountResults() Cases {
	ten := *big.NewInt(10)
	return Join(
		// That release stored no step or row of this type, because it could not read them back.
		Cases{"result-int": func(r *Run) { readResult(r, transfer[big.Int]{"shop", ten}) }},
		amountResult("int-pointer", &transfer[big.Int]{"shop", ten}),
		amountResult("int-slice", []big.Int{ten}),
		amountResult("cents", cents(250)),
		amountResult("cents-field", transfer[cents]{"shop", 250}),
		amountResult("cents-pointer", &transfer[cents]{"shop", 250}),
		amountResult("cents-slice", []cents{250}),
		amountResult("money", money{"EUR", 10}),
	)
}

// hiddenResults covers the results, steps and rows that hold the output of a skipped method, and
// those that lack their hidden values.
func hiddenResults() Cases {
	ten, text := *big.NewInt(10), amountResult("text", weight{"kg", 10})
	text["row-text"] = retired(text["row-text"]) // a table now rejects a row that it cannot read back
	return Join(
		amountResult("int-field", transfer[big.Int]{"shop", ten}),
		Cases{ // the map's old type is rejected, except for a replay, but its rows are read by pointers
			"result-int-map": retired(func(r *Run) { readResult(r, map[string]big.Int{"net": ten}) }),
			"step-int-map":   retired(func(r *Run) { readStep(r, map[string]big.Int{"net": ten}) }),
			"row-int-map": func(r *Run) {
				r.Corrected(`{"net":{}}`, `{"net":10}`) // the answer itself skipped the method
				readRow(r, map[string]*big.Int{"net": &ten})
			},
		},
		amountResult("int-any", transfer[any]{"shop", ten}),
		amountResult("large-number", transfer[any]{"shop", int64(1<<53 + 1)}),
		text,
		amountResult("dated", dated{leapDay(), 10}),
		amountResult("competing", competing{price{10}, fee{1}, "shop"}),
		amountResult("unexported", private{"EUR", 10}),
	)
}

func amountResult[T any](name string, value T) Cases {
	return Cases{
		"result-" + name: func(r *Run) { readResult(r, value) },
		"step-" + name:   func(r *Run) { readStep(r, value) },
		"row-" + name:    func(r *Run) { readRow(r, value) },
	}
}

// observeRead records a value in the JSON that its own methods write, or that it is unreadable.
func observeRead[T any](r *Run, value T, err error) {
	if err != nil {
		r.Observe("unreadable")
		return
	}
	r.Corrected(`{"To":"shop","Amount":9007199254740992}`, `{"To":"shop","Amount":9007199254740993}`)
	data, err := json.Marshal(&value)
	Check(r.T, err)
	r.Observe(string(data))
}

// expectOnce requires that the work ran while the store was written, and not during the replay.
func (e *effects) expectOnce(name string) {
	e.run.Helper()
	if e.run.Writing {
		e.expect(name)
		return
	}
	e.expect()
}

func readResult[T any](r *Run, value T) {
	work := &effects{run: r}
	res, err := idem.Do(r.Context(), r.Guard, r.Key, nil, func(context.Context, *idem.Attempt) (T, error) {
		return value, work.perform("charge")
	}, r.admit()...)
	observeRead(r, res.Value, err)
	work.expectOnce("charge")
}

// readStep is interrupted after its step, and reads the step's result when it resumes.
func readStep[T any](r *Run, value T) {
	work := &effects{run: r}
	_, err := idem.Do(r.Context(), r.Guard, r.Key, nil, func(ctx context.Context, a *idem.Attempt) (string, error) {
		charged, err := idem.Step(ctx, a, "charge", func(context.Context) (T, error) {
			return value, work.perform("charge")
		})
		observeRead(r, charged, err)
		if r.Writing {
			return "", idem.Unknown(errWork)
		}
		return "resumed", nil
	}, r.admit(idem.WithPolicy(rerun()))...)
	r.Observe("failed:", err != nil)
	work.expectOnce("charge")
}

func readRow[T any](r *Run, value T) {
	amounts, err := table.New[T](r.Guard.Store(), r.Key.ID, table.WithLossyJSON())
	Check(r.T, err)
	if r.Writing {
		_, err = amounts.Insert(r.Context(), "1", value)
		Check(r.T, err)
	}
	row, err := amounts.Get(r.Context(), "1")
	observeRead(r, row.Value, err)
}
