package runes_test

import (
	"testing"
	"unicode"

	"github.com/stretchr/testify/assert"

	"github.com/idembolt/idem/internal/input/runes"
)

// The counts and sums are those of package unicode in Go 1.26 and 1.27.
func TestClassesNeverChange(t *testing.T) {
	for _, c := range []struct {
		name       string
		has        func(rune) bool
		count, sum int64
	}{
		{"letters of 15", runes.Unicode15.IsLetter, 136104, 14773782966},
		{"digits of 15", runes.Unicode15.IsDigit, 680, 32783620},
		{"letters of 17", runes.Unicode17.IsLetter, 145672, 16169005246},
		{"digits of 17", runes.Unicode17.IsDigit, 770, 40623335},
		{"capitals", func(r rune) bool { return runes.ToLower(string(r)) != string(r) }, 1488, 36394052},
	} {
		var count, sum int64
		for r := range unicode.MaxRune + 1 {
			if c.has(r) {
				count, sum = count+1, sum+int64(r)
			}
		}
		assert.Equal(t, c.count, count, c.name)
		assert.Equal(t, c.sum, sum, c.name)
	}
}

func TestToLower(t *testing.T) {
	assert.Equal(t, "größe.example\uFFFD", runes.ToLower("GRÖßE.Example\xff"))
}
