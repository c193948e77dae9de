package guard_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// enumKey has the methods that enum generators write.
type enumKey string

func (k enumKey) MarshalText() ([]byte, error) { return []byte(k), nil }

func (k *enumKey) UnmarshalText(text []byte) error {
	if *k = enumKey(text); *k != "paid" && *k != "open" {
		return errors.New("not a status")
	}
	return nil
}

// prefixedKey has a text that differs from its string, and reads any other text as the empty key.
type prefixedKey string

func (k prefixedKey) MarshalText() ([]byte, error) { return []byte("status:" + k), nil }

func (k *prefixedKey) UnmarshalText(text []byte) error {
	_, name, _ := strings.Cut(string(text), ":")
	*k = prefixedKey(name)
	return nil
}

type pointerKey string

func (k *pointerKey) MarshalText() ([]byte, error) { return []byte(*k), nil }

func (k *pointerKey) UnmarshalText(text []byte) error {
	*k = pointerKey(text)
	return nil
}

type keyedReport[K comparable] struct {
	Absent *keyedReport[K]
	Shops  []*map[string][1]map[K]int
}

func reportOf[K comparable](counts map[K]int) keyedReport[K] {
	return keyedReport[K]{Shops: []*map[string][1]map[K]int{nil, {"a": {counts}}}}
}

// requireKeptIf calls a key twice, and expects its result whole or ErrValueNotKept.
func requireKeptIf[T any](t *testing.T, kept bool, value T) {
	t.Helper()
	g := memoryGuard(t)
	first, err := idem.Do(t.Context(), g, idem.Key{Scope: "s", ID: "k"}, nil, returns(value, nil))
	second, again := idem.Do(t.Context(), g, idem.Key{Scope: "s", ID: "k"}, nil, mustNotRun[T](t))
	require.Equal(t, value, first.Value)
	if !kept {
		require.ErrorIs(t, err, idem.ErrValueNotKept)
		require.ErrorContains(t, err, "use string keys")
		require.ErrorIs(t, again, idem.ErrValueNotKept)
		return
	}
	require.NoError(t, errors.Join(err, again))
	require.Equal(t, value, second.Value)
}

func TestResultWithStringKeysThatHaveTextMethods(t *testing.T) {
	t.Parallel()
	requireKeptIf(t, true, map[enumKey]int{"paid": 2, "open": 1})
	requireKeptIf(t, true, map[pointerKey]int{"paid": 2})
	requireKeptIf(t, true, reportOf(map[enumKey]int{"paid": 2}))

	requireKeptIf(t, false, map[enumKey]int{"lost": 2})
	requireKeptIf(t, false, map[prefixedKey]int{"paid": 2, "open": 1})
	requireKeptIf(t, false, reportOf(map[prefixedKey]int{"paid": 2}))
}
