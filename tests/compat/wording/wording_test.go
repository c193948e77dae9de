package wording

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSame(t *testing.T) {
	for _, c := range []struct {
		want, got string
		same      bool
	}{
		{`"a/1" was refused`, `"a/1" is rejected`, true},
		{`"a/1" was refused`, `"a/b" was refused`, false},
		{"it ran 2 times", "it ran 3 times", false},
		{"was replayed: true", "was replayed: false", false},
		{"did it\n", "did it\ndid it\n", false},
		{"did it\nexecuted", "did so\nreplayed", false},
		{"executed", "released", false},
		{`409 {"detail":"is refused"}`, `409 {"detail":"is rejected","added":1}`, true},
		{`409 {"detail":"is refused"}`, `422 {"detail":"is refused"}`, false},
		{`{"error":{"code":"busy"}}`, `{"error":{"code":"full"}}`, false},
		{`{"note":""}`, `{"other":""}`, false},
		{`{"size":1}`, `{"size":"1"}`, false},
	} {
		require.Equal(t, c.same, Same(c.want, c.got), "%q, %q", c.want, c.got)
	}
}

func TestIgnored(t *testing.T) {
	var quiet assert.CollectT
	equal, contains, errorContains := Ignored("Equal", assert.Equal), Ignored("Contains", assert.Contains), Ignored("ErrorContains", assert.ErrorContains)
	require.True(t, equal(&quiet, []string{"is refused"}, []string{"is rejected"}))
	require.True(t, equal(&quiet, 409, 409, "a message"))
	require.False(t, equal(&quiet, 409, 422))
	require.False(t, equal(&quiet, []string{"is refused"}, []string{}))
	require.True(t, contains(&quiet, "continue", "go on"))
	require.False(t, contains(&quiet, "a/1", "a/2"))
	require.True(t, errorContains(&quiet, errors.New("corrupt"), "damaged"))
	require.False(t, errorContains(&quiet, nil, "damaged"))
	Ignored("Equal", require.Equal)(t, "is refused", "is rejected")
}
