package main

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestShareAndResume(t *testing.T) {
	path, errRefused := filepath.Join(t.TempDir(), "invitations.db"), errors.New("connection refused")
	var tried []string
	run := func(list string, send func(string) error) error {
		return invite(t.Context(), path, list, func(_ context.Context, address string) (struct{}, error) {
			tried = append(tried, address)
			return struct{}{}, send(address)
		})
	}

	second, reachedEnd := make(chan error, 1), make(chan struct{})
	require.NoError(t, run("ann\nbob\n", func(string) error { // a second copy runs while the first works on ann
		go func() {
			second <- run("ann\nbob\ncy\ndi\n", func(address string) error {
				if address == "di" {
					close(reachedEnd)
				}
				return map[string]error{"cy": errRefused, "di": idem.Unknown(errors.New("no reply"))}[address]
			})
		}()
		<-reachedEnd
		return nil
	}))
	require.ErrorIs(t, <-second, errRefused)
	require.Equal(t, []string{"ann", "bob", "cy", "di"}, tried)

	tried = nil
	require.ErrorIs(t, run("eve\n\ndi\ncy\nbob\nann\n", func(string) error { return nil }), idem.ErrInterrupted)
	require.Equal(t, []string{"eve", "cy"}, tried)
}
