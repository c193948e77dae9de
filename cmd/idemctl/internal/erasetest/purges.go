package erasetest

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// call runs the work of a key in the given scope.
func (s *site) call(scope, id string, work func(context.Context, *idem.Attempt) (string, error)) error {
	_, err := idem.Do(s.t.Context(), s.Guard, idem.Key{Scope: scope, ID: id}, nil, work)
	return err
}

// checkBytes expects each erasing purge to leave no result in the files of the store, also if an
// earlier purge has deleted the record. A store without a file gets a warning instead.
func (s *site) checkBytes() {
	const text = "12 Harbour Road"
	for id, purges := range map[string][]string{
		"deleted":  {"--contains Harbour"},
		"erased":   {"--keep-keys bytes/erased"},
		"repeated": {"bytes/repeated", "--contains Harbour"},
	} {
		require.NoError(s.t, s.call("bytes", id, func(context.Context, *idem.Attempt) (string, error) {
			return text, nil
		}))
		require.Equal(s.t, s.Path != "", s.filesHold(text), id)
		var said string
		for _, args := range purges {
			said = s.exits(0, strings.Fields("purge --yes "+args)...)
		}
		require.False(s.t, s.filesHold(text), id)
		require.Equal(s.t, s.Path == "", strings.Contains(said, "can remain in the database server's"), said)
	}
}

func (s *site) filesHold(text string) bool {
	if s.Path == "" {
		return false
	}
	file, err := os.ReadFile(s.Path)
	require.NoError(s.t, err)
	journal, err := os.ReadFile(s.Path + ".journal")
	if !errors.Is(err, os.ErrNotExist) {
		require.NoError(s.t, err)
	}
	return strings.Contains(string(file)+string(journal), text)
}

// checkStepsAndReasons expects --contains to find a text that is only in a step or a reason, so
// that an erasure either removes it or names the record that keeps it.
func (s *site) checkStepsAndReasons() {
	const text = "ann&co_9Tz4" // a step's JSON escapes the ampersand
	interrupt := func(id, step, value string) {
		err := s.call("texts", id, func(ctx context.Context, a *idem.Attempt) (string, error) {
			if step != "" {
				_, err := idem.Step(ctx, a, step, func(context.Context) (string, error) { return value, nil })
				require.NoError(s.t, err)
			}
			return "", idem.Unknown(errors.New("down"))
		})
		require.ErrorIs(s.t, err, idem.ErrInterrupted)
	}
	containing := func(text string, flags ...string) []string {
		args := append([]string{"ls", "-q", "-o", "name", "--contains", text}, flags...)
		return strings.Fields(s.exits(0, args...))
	}
	interrupt("name", "mail "+text, "")
	interrupt("result", "reserve", text)
	interrupt("reason", "", "")
	interrupt("released", "", "")
	s.exits(0, "resolve", "texts/reason", "--completed", "--reason", "paid by "+text, "--yes")
	s.exits(0, "resolve", "texts/released", "--retry", "--reason", "not paid by "+text, "--yes")
	require.Equal(s.t, []string{"texts/name", "texts/reason", "texts/result"}, containing(text))
	require.Len(s.t, containing(text, "--kind", "idem.released"), 1)
	require.Empty(s.t, containing("uid", "--scope", "texts"), "the signature is not searched")

	said := s.exits(5, "purge", "--keep-keys", "--contains", text, "--yes")
	require.Contains(s.t, said, "texts/result cannot be erased")
	require.Equal(s.t, []string{"texts/name", "texts/result"}, containing(text))
	s.exits(0, "purge", "--scope", "texts", "--state", "completed,interrupted", "--yes")
}

// checkUnfinished expects conditions to skip unfinished work, unless they name its state.
func (s *site) checkUnfinished() {
	down := errors.New("down")
	done := func(context.Context, *idem.Attempt) (string, error) { return "", nil }
	require.NoError(s.t, s.call("open", "done", done))
	require.Error(s.t, s.call("open", "unknown", func(context.Context, *idem.Attempt) (string, error) {
		return "", idem.Unknown(down)
	}))
	require.Error(s.t, s.call("open", "steps", func(ctx context.Context, a *idem.Attempt) (string, error) {
		_, err := idem.Step(ctx, a, "reserve", func(context.Context) (string, error) { return "", nil })
		return "", errors.Join(err, down)
	}))
	for _, step := range []struct{ args, says, left string }{
		{"--scope open", "2 keys were interrupted or unfinished", "open/steps\nopen/unknown\n"},
		{"--scope open --id steps", "ls --scope open --id steps --state retryable", "open/steps\nopen/unknown\n"},
		{"--scope open --state retryable", "Deleted 1 record", "open/unknown\n"},
		{"open/unknown", "including 1 interrupted key", ""},
	} {
		require.Contains(s.t, s.exits(0, strings.Fields("purge --yes "+step.args)...), step.says)
		require.Equal(s.t, step.left, s.exits(0, "ls", "-q", "--scope", "open", "-o", "name"), step.args)
	}
}
