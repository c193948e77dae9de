package idemtest

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/idembolt/idem"
)

func brokenExchange(c caller) {
	runs := 0
	for range 2 {
		_, _ = c.call("a", func() (string, error) {
			runs++
			return "", fmt.Errorf("read the answer: %w", io.ErrUnexpectedEOF)
		})
	}
	want := 1
	if c.key == key("WithCommit") || c.key == key("DoTx") {
		want = 2
	}
	if runs != want {
		c.t.Errorf("%s ran its function %d times in two calls, want %d", c.key.ID, runs, want)
	}
}

func maskedError(c caller) {
	const want = `Post "https://…@example.com/…": declined`
	failure := errors.New(`Post "https://user:secret@example.com/secret?key=` + strings.Repeat("secret", 1000) + `#secret": declined`)
	_, err := c.call("a", func() (string, error) { return "", idem.Permanent(failure) })
	rec, getErr := c.g.Store().Get(c.t.Context(), c.key)
	if getErr != nil || rec.Error != want {
		c.t.Errorf("Get(%q) = a record with error %.80q, %v, after the call returned %.80v, want %q", c.key, rec.Error, getErr, err, want)
	}
}
