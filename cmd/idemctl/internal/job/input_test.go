package job

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPartName(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("ä/", 100) + "data.csv"
	tests := []struct{ name, path, want string }{
		{"short", "data.csv", "input data.csv"},
		{"longest", strings.Repeat("a", 58), "input " + strings.Repeat("a", 58)},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, PartName("input ", tt.path), tt.name)
	}
	cutName := PartName("input ", long)
	require.LessOrEqual(t, len(cutName), maxPartName)
	require.Contains(t, cutName, "data.csv…#")
	require.NotEqual(t, cutName, PartName("input ", "x/"+long))
}
