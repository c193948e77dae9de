package tests

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// giveUpArgs returns a call of run or each for the key s/1. Its command logs IDEM_ATTEMPT, prints 200,000 bytes, which do not fit a
// record, and exits with code.
func (s *shop) giveUpArgs(command string, code int, flags string) []string {
	const script = `echo $IDEM_ATTEMPT >>log; yes | head -n 100000; exit $(cat code)`
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, "code"), []byte(strconv.Itoa(code)), 0o600))
	all := strings.Fields("--give-up-after 3 --retry-codes 9 --on-interrupted rerun " + flags)
	if command == "run" {
		return slices.Concat([]string{"run", "--scope", "s", "--key", "1"}, all, []string{"--", "sh", "-c", script})
	}
	_, args := s.eachOf(1, script, all...)
	return args
}

// failedCalls returns the count that get shows for s/1, and whether its failure is permanent.
func (s *shop) failedCalls() (count int, permanent bool) {
	var rec struct {
		State  string
		Detail struct {
			FailedCalls int `json:"failed_calls"`
		}
	}
	_, out, errOut := s.run("get", "s/1", "-o", "json")
	require.NoError(s.t, json.Unmarshal([]byte(out), &rec), errOut)
	return rec.Detail.FailedCalls, rec.State == "failed"
}

func TestGiveUpAfter(t *testing.T) {
	t.Parallel()
	const never, onChange = "--give-up-after 0", "--input code --on-change rerun"
	type call struct {
		flags  string
		exit   int // of the command
		count  int // after the call
		gaveUp bool
	}
	for name, c := range map[string]struct {
		calls    []call
		attempts string // IDEM_ATTEMPT of every run
	}{
		"the third failure is replayed": {[]call{{"", 1, 1, false}, {"", 2, 2, false}, {"", 1, 3, true}, {"", 0, 3, true}, {never, 0, 3, true}}, "111"},
		"retry codes keep the count":    {[]call{{"", 1, 1, false}, {"", 1, 2, false}, {"", 9, 2, false}, {"", 1, 3, true}}, "1111"},
		"interruptions keep the count":  {[]call{{"", 1, 1, false}, {"", 137, 1, false}, {"", 1, 2, false}}, "112"},
		"only the flag counts":          {[]call{{never, 1, 0, false}, {"", 1, 1, false}, {never, 1, 1, false}}, "111"},
		"a success clears the count":    {[]call{{"", 1, 1, false}, {"", 0, 0, false}, {"", 1, 0, false}}, "11"},
		"a lower limit applies":         {[]call{{"", 1, 1, false}, {"--give-up-after 1", 1, 2, true}}, "11"},
		"new input starts afresh":       {[]call{{onChange + " --give-up-after 1", 1, 1, true}, {onChange, 2, 1, false}}, "11"},
	} {
		for _, command := range []string{"run", "each"} {
			t.Run(command+"/"+name, func(t *testing.T) {
				s := newShop(t)
				for i, call := range c.calls {
					code, _, errOut := s.run(s.giveUpArgs(command, call.exit, call.flags)...)
					count, gaveUp := s.failedCalls()
					require.Equal(t, call.count, count, "call %d: %s", i, errOut)
					require.Equal(t, call.gaveUp, gaveUp, "call %d: %s", i, errOut)
					if gaveUp {
						require.NotZero(t, code)
						_, out, _ := s.run("get", "s/1", "--run-output")
						require.Equal(t, 200_000, len(out))
					}
				}
				require.Equal(t, c.attempts, strings.Join(s.lines("log"), ""))
			})
		}
	}
}

func TestGiveUpAfterRejectsReplay(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"run", "each"} {
		s := newShop(t)
		code, _, errOut := s.run(s.giveUpArgs(command, 1, "--on-failure replay")...)
		require.Equal(t, 2, code, errOut)
		require.Empty(t, s.lines("log"))
	}
}

func TestGiveUpAfterCountsRetriesOnce(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	expect := func(runs, count int, gaveUp bool) {
		t.Helper()
		stored, permanent := s.failedCalls()
		require.Len(t, s.lines("log"), runs)
		require.Equal(t, count, stored)
		require.Equal(t, gaveUp, permanent)
	}
	retrying := s.giveUpArgs("each", 1, "--give-up-after 2 --retries 2 --retry-delay 1ms")
	s.run(retrying...)
	expect(3, 1, false)

	// A call that is stopped between its retries neither counts nor loses the count.
	_, waiting := s.eachOf(1, "echo 1 >>log; exit 7", strings.Fields("--give-up-after 2 --retries 1 --retry-delay 1h")...)
	c := s.start(waiting...)
	require.Eventually(t, func() bool {
		_, out, _ := s.run("get", "s/1")
		return strings.Contains(out, "exit code 7")
	}, time.Minute, 20*time.Millisecond)
	require.NoError(t, c.Process.Signal(syscall.SIGTERM))
	c.end(t)
	expect(4, 1, false)

	s.run(retrying...)
	expect(7, 2, true)
}
