package tests

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// gatedItem logs its item and runs until the file "gate" exists.
const gatedItem = `echo $1 >>log; until [ -e gate ]; do sleep 0.02; done`

// eachOf writes the list 1 to n, and returns it with the arguments that run a script on it, two items at a time.
func (s *shop) eachOf(n int, script string, flags ...string) (list, args []string) {
	for i := range n {
		list = append(list, strconv.Itoa(i+1))
	}
	name := "list" + strconv.Itoa(n)
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(strings.Join(list, "\n")), 0o600))
	args = append([]string{"each", "--scope", "s", "-j", "2", "--file", name, "--lock-timeout", "1m"}, flags...)
	return list, append(args, "--", "sh", "-c", script, "sh")
}

func (s *shop) awaitItems(n int) {
	require.Eventually(s.t, func() bool { return len(s.lines("log")) >= n }, time.Minute, 10*time.Millisecond)
}

func (s *shop) openGate() {
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, "gate"), nil, 0o600))
}

func TestEachSharesAList(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	list, args := s.eachOf(40, gatedItem)
	calls := []*child{s.start(args...), s.start(args...)}
	s.awaitItems(4)

	code, out, errOut := s.run("ls", "s/", "--state", "processing", "-o", "name", "--lock-timeout", "1m")
	require.Zero(t, code, errOut)
	require.Equal(t, "s/1\ns/2\ns/3\ns/4\n", out)
	_, impatient := s.eachOf(4, gatedItem, "--wait", "0")
	code, _, errOut = s.run(impatient...)
	require.Equal(t, 75, code, errOut)

	s.openGate()
	for _, c := range calls {
		code, _ := c.end(t)
		require.Zero(t, code, c.err)
		require.Contains(t, c.err.String(), "40 items")
	}
	require.ElementsMatch(t, list, s.lines("log"))
}

func TestEachAfterKill(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	list, args := s.eachOf(6, gatedItem)
	c := s.start(args...)
	s.awaitItems(2)
	require.NoError(t, c.Process.Kill())
	c.end(t)
	s.openGate()

	code, _, errOut := s.run(args...)
	require.Equal(t, 76, code, errOut)
	require.Contains(t, errOut, "6 items: 4 completed, 2 interrupted")
	require.ElementsMatch(t, list, s.lines("log"))

	s.paste(errOut, "ls")
	s.paste(errOut, "get")
	s.exits(0, "resolve", "--scope", "s", "--state", "interrupted", "--retry", "--reason", "checked", "--yes")
	code, _, errOut = s.run(args...)
	require.Zero(t, code, errOut)
	require.ElementsMatch(t, append(list, "1", "2"), s.lines("log"))
}

func TestEachCtrlC(t *testing.T) {
	t.Setenv("TERM", "xterm")
	for outcome, twice := range map[string]bool{"2 completed": false, "2 interrupted": true} {
		s := newShop(t)
		_, args := s.eachOf(6, gatedItem)
		cmd, terminal := onTerminal(t, s.dir, args...)
		s.awaitItems(2)
		readUntil(t, terminal, "] 0/6")
		_, err := terminal.WriteString("\x03")
		require.NoError(t, err)
		readUntil(t, terminal, "Ctrl-C again")
		if twice {
			_, err = terminal.WriteString("\x03")
			require.NoError(t, err)
		} else {
			s.openGate()
		}
		require.Contains(t, readUntil(t, terminal, ""), "2 items: "+outcome+"; stopped early")
		require.EqualError(t, cmd.Wait(), "signal: interrupt")
		require.Len(t, s.lines("log"), 2)
	}
}

func TestEachGroupsLargeOutput(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	_, args := s.eachOf(2, `echo $1; `+gatedItem+`; yes $1 | head -n 99999`)
	c := s.start(args...)
	s.awaitItems(2)
	s.openGate()
	code, out := c.end(t)
	require.Zero(t, code, c.err)
	one, two := strings.Repeat("1\n", 100000), strings.Repeat("2\n", 100000)
	require.True(t, out == one+two || out == two+one, "the output is mixed or incomplete")
	_, out, _ = s.run("get", "s/2", "--run-output")
	require.Equal(t, two, out)
}

func TestEachEndsLinesOnATerminal(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	_, args := s.eachOf(1, "printf item$1")
	cmd, terminal := onTerminal(t, s.dir, args...)
	require.Contains(t, readUntil(t, terminal, ""), "item1\r\n")
	require.NoError(t, cmd.Wait())
}
