package selector

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMatchGlob(t *testing.T) {
	t.Parallel()
	tests := []struct {
		pattern, key string
		want         bool
	}{
		{"charge/*", "charge/a/b", true},
		{"*", "charge/a", true},
		{"*/a", "charge/x/a", true},
		{"charge?a", "charge/a", true},
		{"charge/[ab]", "charge/b", true},
		{"charge/[^ab]", "charge/b", false},
		{"charge", "charge/a", false},
		{`charge/\*`, "charge/*", true},
		{"[", "[", false},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, matchGlob(tt.pattern, tt.key), "matchGlob(%q, %q)", tt.pattern, tt.key)
	}
}
