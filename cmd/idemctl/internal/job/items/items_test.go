package items

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func collect(r io.Reader, null bool) (list []string, err error) {
	for item, err := range Read(r, null) {
		if err != nil {
			return list, err
		}
		list = append(list, item.Text)
	}
	return list, nil
}

func TestRead(t *testing.T) {
	for _, c := range []struct {
		list    string
		null    bool
		want    []string
		problem string
	}{
		{list: "\uFEFFa\r\n\r\n \t\n\uFEFF b \ncaf\xe9", want: []string{"a", " b ", "caf\xe9"}},
		{list: "a\r\n\x00\x00 \x00b", null: true, want: []string{"a\r\n", " ", "b"}},
		{list: "a\nb\x00c\x00", want: []string{"a"}, problem: "line 2 contains a NUL"},
		{list: "a\nb\n", null: true, problem: "omit -0"},
		{list: "a\rb\r", problem: "carriage return"},
		{list: "\xff\xfea\x00\n\x00", problem: "UTF-16"},
		{list: strings.Repeat("x", maxItem+1), problem: "too long"},
	} {
		got, err := collect(strings.NewReader(c.list), c.null)
		require.Equal(t, c.want, got)
		if c.problem == "" {
			require.NoError(t, err)
			continue
		}
		require.ErrorIs(t, err, ErrInvalid)
		require.ErrorContains(t, err, c.problem)
	}
}

func TestReadErrorYieldsNoPartialItem(t *testing.T) {
	got, err := collect(iotest.TimeoutReader(strings.NewReader("order-1\norder-2")), false)
	require.ErrorIs(t, err, iotest.ErrTimeout)
	require.Equal(t, []string{"order-1"}, got)
}
