package batch

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestStagedWritesTouchReads: transactions of one batch see nothing of each other, so what one has staged must count as a change of
// what the next one has read.
func TestStagedWritesTouchReads(t *testing.T) {
	t.Parallel()
	var staged BucketWrites
	type interval struct {
		bucket   string
		from, to []byte
	}
	read := func(bucket, from, to string) *interval {
		r := &interval{bucket: bucket, from: []byte(from)}
		if to != "" {
			r.to = []byte(to)
		}
		return r
	}
	require.False(t, staged.Touch("a", nil, nil), "nothing is staged")
	staged.Add([]BucketWrite{{"a", []byte("m"), []byte("v"), nil}, {"b", []byte("x"), nil, nil}})
	staged.Add([]BucketWrite{{"log", nil, []byte("v"), nil}})
	for _, tt := range []struct {
		read *interval
		want bool
	}{
		{read("a", "m", "m"), true},
		{read("a", "n", "n"), false},
		{read("a", "b", "m"), true},
		{read("a", "m", "n"), true},
		{read("a", "b", "l"), false},
		{read("a", "n", "z"), false},
		{read("a", "", ""), true},
		{read("a", "n", ""), false},
		{read("b", "x", "x"), true},
		{read("c", "", ""), false},
		{read("log", "n", "n"), true},
	} {
		require.Equal(t, tt.want, staged.Touch(tt.read.bucket, tt.read.from, tt.read.to), "%s from %q to %q", tt.read.bucket, tt.read.from, tt.read.to)
	}
}
