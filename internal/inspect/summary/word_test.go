package summary

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func FuzzLeadingWord(f *testing.F) {
	for _, seed := range []string{"", "-1", "a-", "a--1", "a-1-_B2 3", "é1", "1é2", "12-34-"} {
		f.Add(seed)
	}
	word, digit := regexp.MustCompile(`^\w+(?:-\w+)*`), regexp.MustCompile(`\d`)
	f.Fuzz(func(t *testing.T, text string) {
		n, digits := leadingWord(text)
		require.Equal(t, word.FindString(text), text[:n])
		require.Len(t, digit.FindAllString(text[:n], -1), digits)
	})
}
