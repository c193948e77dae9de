package fields

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"math/big"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// scripted has a method that does what its test says.
type scripted struct {
	Name   string
	encode func() ([]byte, error)
}

func (s *scripted) MarshalJSON() ([]byte, error) { return s.encode() }

func (s *scripted) UnmarshalJSON([]byte) error { return nil }

// declared has its own method, which leaves Nonce out on purpose.
type declared struct {
	time.Time
	Amount, Nonce int
}

func (d declared) MarshalJSON() ([]byte, error) { return json.Marshal(d.Amount) }

// plainCents hides nothing from the encoder.
type plainCents struct{ Cents int }

func (c *plainCents) MarshalJSON() ([]byte, error) { return json.Marshal(c.Cents / 100) }

type account struct {
	mu     sync.Mutex
	amount int
}

func (a *account) MarshalJSON() ([]byte, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return json.Marshal(a.amount)
}

type accountView struct{ of *account }

func (v *accountView) MarshalJSON() ([]byte, error) { return v.of.MarshalJSON() }

type upload[R io.Reader] struct{ body R }

func (u *upload[R]) MarshalText() ([]byte, error) { return io.ReadAll(u.body) }

func TestReaderIsNotUsedUp(t *testing.T) {
	t.Parallel()
	body := strings.NewReader("hello")
	Choice{}.Hidden(upload[io.Reader]{body})
	Choice{}.Hidden(upload[*strings.Reader]{body})
	require.Equal(t, 5, body.Len())
}

type listedSet struct{ members map[string]bool }

func (s *listedSet) MarshalJSON() ([]byte, error) {
	names := slices.Collect(maps.Keys(s.members))
	return json.Marshal(map[string]any{"list": names, "text": "set?" + strings.Join(names, "/")})
}

func setOf(letters string) listedSet {
	s := listedSet{map[string]bool{}}
	for _, letter := range letters {
		s.members[string(letter)] = true
	}
	return s
}

type node struct {
	time.Time
	Amount int
	Links  []*node
}

type Login struct{ User, Password string }

func TestNothingIsHidden(t *testing.T) {
	t.Parallel()
	held := &account{}
	held.mu.Lock()
	for name, input := range map[string]any{
		"nil":             nil,
		"generic":         map[string]any{"a": []any{1, nil, time.Now()}},
		"addressable":     &struct{ Amount big.Int }{*big.NewInt(1)},
		"in a slice":      []big.Int{*big.NewInt(1)},
		"only a time":     struct{ time.Time }{},
		"declared method": declared{Nonce: 1},
		"no state":        plainCents{1},
		"unexported": struct {
			time.Time
			amount  big.Int
			Skipped big.Int `json:"-"`
		}{amount: *big.NewInt(1)},
		"omitted": struct {
			Amount big.Int `json:",omitzero"`
		}{},
		"masked": struct {
			Login
			Password any `json:",omitempty"`
		}{},
		"fails":       scripted{encode: func() ([]byte, error) { return nil, errors.New("no") }},
		"panics":      scripted{},
		"malformed":   scripted{encode: func() ([]byte, error) { return []byte("{"), nil }},
		"encrypts":    scripted{encode: func() ([]byte, error) { return json.Marshal(rand.Text()) }},
		"shared lock": accountView{held},
	} {
		require.Nil(t, Choice{}.Hidden(input), name)
	}
}

func TestHiddenValuesAreSteadyAndDiffer(t *testing.T) {
	t.Parallel()
	for name, of := range map[string]func(n int) any{
		"set": func(n int) any { return setOf("abcdefgh"[n:]) },
		"locked copy": func(n int) any {
			a := &account{amount: n}
			a.mu.Lock()
			return reflect.ValueOf(a).Elem().Interface()
		},
		"beside a cycle": func(n int) any {
			a, b := &node{Amount: n}, &node{}
			a.Links, b.Links = []*node{b, a}, []*node{a, b}
			return a
		},
		"in a tree": func(n int) any { return node{Links: []*node{{Amount: n}}} },
		"beside a function": func(n int) any {
			return struct {
				netip.Addr
				Done   func()
				Amount int
			}{Amount: n}
		},
		"two embedded methods": func(n int) any {
			return struct {
				big.Int
				time.Time
			}{Int: *big.NewInt(int64(n))}
		},
		"second embedded method": func(n int) any {
			return struct {
				big.Rat
				time.Time
			}{Rat: *big.NewRat(int64(n), 3)}
		},
		"beside a skipped method": func(n int) any {
			return &struct {
				big.Int
				Currency int
			}{Currency: n}
		},
	} {
		first := Choice{}.Hidden(of(1))
		for range 20 {
			require.Equal(t, first, Choice{}.Hidden(of(1)), name)
		}
		require.NotEqual(t, first, Choice{}.Hidden(of(2)), name)
	}
}

type sharedLogin struct {
	*Login
	amount int
}

func (s *sharedLogin) MarshalJSON() ([]byte, error) {
	return json.Marshal([]any{s.User, s.Password, s.amount})
}

func TestIgnoredFieldIsClearedOnlyInACopy(t *testing.T) {
	t.Parallel()
	login, c := &Login{"ann", "old"}, Choice{Ignore: []string{"Password"}}
	first := c.Hidden(sharedLogin{login, 1})
	require.Equal(t, "old", login.Password)
	require.Equal(t, first, c.Hidden(sharedLogin{&Login{"ann", "new"}, 1}))
	require.NotEqual(t, first, c.Hidden(sharedLogin{login, 2}))
}
