package summary_test

import (
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/result"
)

func TestPublicErrorOmitsOnlyOutput(t *testing.T) {
	for _, c := range []struct{ kind, stored, want string }{
		{kind.Run, result.JoinError("exit code 3", "password rejected"), "exit code 3"},
		{kind.Run, result.JoinError("exit code 3", ""), "exit code 3"},
		{"", "first\nsecond", "first\nsecond"},
	} {
		if got := summary.PublicError(&idem.Record{Kind: c.kind, Error: c.stored}); got != c.want {
			t.Errorf("PublicError(%q) = %q, want %q", c.stored, got, c.want)
		}
	}
}
