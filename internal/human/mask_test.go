package human_test

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/human"
)

func TestURLs(t *testing.T) {
	for text, want := range map[string]string{
		`Get "http://h:1/a?key=s": refused`:        `Get "http://h:1/…": refused`,
		`Post "https://h/services/T1/s": EOF`:      `Post "https://h/…": EOF`,
		`Get "http://h?q=\"a b@c\"&key=s": EOF`:    `Get "http://h?…": EOF`,
		`see https://h#token=s, or https://h/.`:    `see https://h#…, or https://h/.`,
		`amqp://u:p@ss@h/v and s3://b/o?sig=s: x`:  `amqp://…@h/… and s3://b/…: x`,
		`url: /v1?q="a"&key=s (timed out)`:         `url: /v1?… (timed out)`,
		`{"url":"https:\/\/u:p@h\/a?key=s","n":1}`: `{"url":"https:\/\/…@h\/…","n":1}`,
		`Get "…?key=s": EOF`:                       `Get "…?…": EOF`,
		`Get "…&key=s": EOF`:                       `Get "…&…": EOF`,
		`cut at postgres://u:sec…`:                 `cut at postgres://…`,
		`cut at postgres://u:sec`:                  `cut at postgres://…`,
		`parse "postgres://u:se/c t@h/db": bad`:    `parse "postgres://…": bad`,
		`no http://u@[::a]:80`:                     `no http://…@[::a]:80`,
		"open \"https://h/s\nnext line":            "open \"https://h/…\nnext line",
		`(http://h:80): refused`:                   `(http://h:80): refused`,
		`is a@b there, y/n? open /etc/a: denied`:   `is a@b there, y/n? open /etc/a: denied`,
	} {
		require.Equal(t, want, human.MaskURLs(text))
		require.Equal(t, want, human.MaskURLs(want))
	}
}

// A saga's UndoError quotes the text of another error.
func TestURLsInQuotedErrors(t *testing.T) {
	want := `Get "https://h/…": EOF`
	for _, address := range []string{`https://h/s`, `https://h/s?a="s s"`, `https://h/s?a=\`} {
		text, want := (&url.Error{Op: "Get", URL: address, Err: errors.New("EOF")}).Error(), want
		for range 4 {
			require.Equal(t, want, human.MaskURLs(text))
			text, want = strconv.Quote(text), strconv.Quote(want)
		}
	}
}

// The throughput must not fall with the size.
func BenchmarkURLs(b *testing.B) {
	for i, unit := range []string{"://", `"/?\`, "/? ", "…&", "://a:@", `\"://a/\\`} {
		for _, n := range []int{1 << 10, 1 << 20} {
			b.Run(fmt.Sprintf("%d/%d", i, n), func(b *testing.B) {
				text := strings.Repeat(unit, n)
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					human.MaskURLs(text)
				}
			})
		}
	}
}
