package guard_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// inputSource draws inputs from a fixed seed. A change to what it draws changes the digests of the tests.
type inputSource struct{ *rand.Rand }

func newInputSource() inputSource { return inputSource{rand.New(rand.NewPCG(1, 2))} }

func (s inputSource) oneOf(choices ...string) string { return choices[s.IntN(len(choices))] }

func (s inputSource) join(n int, separator string, draw func() string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = draw()
	}
	return strings.Join(items, separator)
}

// secret has a length on either side of SHA-256's block size, and often differs from the previous one in one byte only.
func (s inputSource) secret() []byte {
	return []byte(strings.Repeat("k", []int{0, 16, 31, 31, 31, 63, 64, 200}[s.IntN(8)]) + s.oneOf("", "a", "b"))
}

func (s inputSource) text() string {
	return s.join(s.IntN(6), "", func() string {
		if s.IntN(400) == 0 {
			return s.oneOf(`\ud800`, "\xff", "\xe2\x82", "\x1f")
		}
		return s.oneOf("a", "b", "A", " ", "!", "#", "~", "\x7f", "<", "{}", "order-1042", "é", "\u2028", "\ue000", "\uffff", "😀",
			`\"`, `\\`, `\/`, `\n`, `\u0000`, `\u001F`, `\u0061`, `\ud83d\ude00`, strings.Repeat("x", 31))
	})
}

func (s inputSource) number() string {
	digits := func(n int) string { return s.join(n, "", func() string { return s.oneOf("0", "0", "1", "9") }) }
	whole := s.oneOf("0", "7", "1"+digits(s.IntN(6)), "9"+digits(18+s.IntN(6)))
	return s.oneOf("", "-") + whole + s.oneOf("", "", "", "."+digits(1+s.IntN(8))) + s.oneOf("", "", "", "", "e0", "E+2", "e-7", "e400")
}

func (s inputSource) value(depth int) string {
	switch kind := s.IntN(7); {
	case kind == 0 && depth > 0:
		return "[" + s.join(s.IntN(4), ",", func() string { return s.value(depth - 1) }) + "]"
	case kind == 1 && depth > 0:
		return s.object(s.IntN(5), depth-1)
	case kind == 2:
		return s.oneOf("true", "false", "null")
	case kind < 5:
		return s.number()
	}
	return `"` + s.text() + `"`
}

// object repeats a name now and then.
func (s inputSource) object(fields, depth int) string {
	return "{" + s.join(fields, ", ", func() string {
		name := s.text() + fmt.Sprint(s.IntN(10000))
		if s.IntN(fields+1) == 0 {
			name = s.oneOf("", "a", `\u0061`, "b", "input", "other members", "sha256:", s.text())
		}
		return `"` + name + `":` + s.value(depth)
	}) + "}"
}

func (s inputSource) input() any {
	switch s.IntN(12) {
	case 0:
		return []byte(strings.Repeat(s.text(), s.IntN(200)))
	case 1:
		parts := make(idem.Parts, s.IntN(5))
		for i := range parts {
			parts[i] = idem.Part{Name: s.text(), Data: []byte(s.text())}
		}
		return parts
	case 2:
		valid := func() string { return string([]rune(s.text())) } // TestFingerprintsBeyondJSON has the other strings
		return map[string]any{valid(): valid(), "amount": s.Int64(), "rate": s.Float64()}
	case 3:
		return json.RawMessage(s.object(62+s.IntN(6), 0)) // around the limit of parts
	case 4, 5:
		return json.RawMessage(s.value(3))
	}
	return json.RawMessage(s.object(s.IntN(20), 2))
}

// A fingerprint is a stored format, so never update the digests.
func TestFingerprintsOfSeededInputs(t *testing.T) {
	t.Parallel()
	var callers sync.WaitGroup
	for range 3 { // calls reuse memory, and must not see each other's inputs or secrets
		callers.Go(func() {
			source, digest, rejected := newInputSource(), sha256.New(), 0
			var all []idem.Fingerprint
			for range 4000 {
				fp, err := idem.NewFingerprint(source.secret(), source.input())
				if err != nil {
					assert.ErrorIs(t, err, idem.ErrInvalidInput)
					rejected++
				}
				all = append(all, fp)
			}
			for _, fp := range all {
				_, _ = fmt.Fprintln(digest, fp)
			}
			assert.Equal(t, "acc05db00274a5799b24fba690cddd36, 574 rejected", fmt.Sprintf("%x, %d rejected", digest.Sum(nil)[:16], rejected))
		})
	}
	callers.Wait()
}

func TestFingerprintsOfSeededFields(t *testing.T) {
	t.Parallel()
	withoutSecret := struct{ idem.Store }{idem.NewMemoryStore(idem.MemoryConfig{})}
	g, err := idem.New(withoutSecret, idem.WithSecret([]byte("0123456789abcdef")))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	work := func(context.Context, *idem.Attempt) (int, error) { return 0, nil }
	choices := []idem.CallOption{
		idem.WithCompareFields("id"), idem.WithCompareFields("id", "order.a"), idem.WithIgnoreFields("id"), idem.WithIgnoreFields("order.a"),
	}
	source, digest, rejected := newInputSource(), sha256.New(), 0
	for i := range 1000 {
		input := fmt.Sprintf(`{"order":{"z":%s,"a":%s},"id":%s,"rest":%s}`, source.value(1), source.value(2), source.value(0), source.object(3, 1))
		res, err := idem.Do(t.Context(), g, idem.Key{Scope: "fields", ID: fmt.Sprint(i)}, json.RawMessage(input), work, choices[i%len(choices)])
		if err != nil {
			require.ErrorIs(t, err, idem.ErrInvalidInput)
			rejected++
		}
		_, _ = fmt.Fprintln(digest, res.Record.Fingerprint)
	}
	require.Equal(t, "131fb3c08d458986feeadbb24556e447, 9 rejected", fmt.Sprintf("%x, %d rejected", digest.Sum(nil)[:16], rejected))
}

func TestFingerprintFollowsSecretChangedInPlace(t *testing.T) {
	t.Parallel()
	secret := []byte("0123456789abcdef")
	before, err := idem.NewFingerprint(secret, 1)
	require.NoError(t, err)
	secret[0]++
	after, err := idem.NewFingerprint(secret, 1)
	require.NoError(t, err)
	require.False(t, before.Equal(after))
}
