package stored

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strings"
	"sync"
	"time"
)

// scripted has a skipped method that returns a given document.
type scripted struct {
	Name     string
	document string
}

func (s *scripted) MarshalJSON() ([]byte, error) { return []byte(s.document), nil }

// untagged has its amount in an exported field that only its skipped method writes.
type untagged struct {
	Currency string
	Cents    int `json:"-"`
}

func (u *untagged) MarshalJSON() ([]byte, error) { return json.Marshal([]any{u.Currency, u.Cents}) }

// private has an amount that no method reveals.
type private struct {
	Currency string
	cents    int
}

// wrapping has a skipped method, and its unexported field lies one level down.
type wrapping struct{ Inner private }

func (w *wrapping) MarshalJSON() ([]byte, error) { return json.Marshal(w.Inner.cents) }

// twoMethods is encoded as text by value, and as JSON through a pointer.
type twoMethods struct{ cents int }

func (twoMethods) MarshalText() ([]byte, error) { return []byte("an amount"), nil }

func (m *twoMethods) MarshalJSON() ([]byte, error) { return json.Marshal(m.cents) }

// unordered has a skipped method whose output follows the order of a map.
type unordered struct{ members map[string]bool }

func (u *unordered) MarshalJSON() ([]byte, error) {
	names := slices.Collect(maps.Keys(u.members))
	return json.Marshal(map[string]any{"list": names, "text": "set?" + strings.Join(names, "/")})
}

// boxed has a skipped method that writes an interface.
type boxed struct{ value any }

func (b *boxed) MarshalJSON() ([]byte, error) { return json.Marshal(b.value) }

// locked has a skipped method that takes its own lock.
type locked struct {
	mu    sync.Mutex
	cents int
}

func (l *locked) MarshalJSON() ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return json.Marshal(l.cents)
}

// lockedView has a skipped method that takes a lock which its copies share.
type lockedView struct{ of *locked }

func (v *lockedView) MarshalJSON() ([]byte, error) { return v.of.MarshalJSON() }

// upload has a skipped method that uses up its reader.
type upload struct{ body io.Reader }

func (u *upload) MarshalText() ([]byte, error) { return io.ReadAll(u.body) }

// computed has a skipped method that calls a function.
type computed struct{ encode func() ([]byte, error) }

func (c *computed) MarshalJSON() ([]byte, error) { return c.encode() }

func encrypt() ([]byte, error) { return json.Marshal(rand.Text()) }

type login struct{ User, Password string }

// signedIn has a skipped method that writes the fields of an embedded pointer.
type signedIn struct {
	*login
	cents int
}

func (s *signedIn) MarshalJSON() ([]byte, error) {
	return json.Marshal([]any{s.User, s.Password, s.cents})
}

// wallets is a list with a skipped method.
type wallets [1]private

func (w *wallets) MarshalJSON() ([]byte, error) { return json.Marshal(w[0].cents) }

// stamped has the JSON of its time alone, whatever its amount is.
type stamped[T any] struct {
	time.Time
	Amount T
}

// declared has its own method, which leaves the nonce out on purpose.
type declared struct {
	time.Time
	Amount, Nonce int
}

func (d declared) MarshalJSON() ([]byte, error) { return json.Marshal(d.Amount) }

// node has links that only a search for hidden values follows.
type node struct {
	time.Time
	Amount int
	Links  []*node
}

// columns is encoded as an object with that many members.
type columns int

func (c columns) MarshalJSON() ([]byte, error) { return json.Marshal(numbered(int(c), 1)) }

// wideRow hides an amount beside the members of its JSON.
type wideRow struct {
	columns
	Amount int
}

func numbered[T any](members int, value T) map[string]T {
	all := map[string]T{}
	for i := range members {
		all[fmt.Sprint("f", i)] = value
	}
	return all
}

// model is the embedded part of a row, as in an ORM.
type model[T any] struct {
	ID      T
	Version int
}

// shadowing hides the ID of its model.
type shadowing[T any] struct {
	model[T]
	ID string
}

type taggedPrice struct {
	Net int `json:"Amount"`
}

// priced has promoted fields, one of which has a skipped method.
type priced struct {
	Total big.Int
	Note  string
}

// invoice embeds its price under a name.
type invoice struct {
	priced `json:"price"`
	ID     string
}

// attributes is a named map of plain data.
type attributes map[string]any
