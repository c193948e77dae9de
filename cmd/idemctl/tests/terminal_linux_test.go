package tests

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// openTerminal returns both ends of a new terminal: the person's and the program's.
func openTerminal(t *testing.T) (person, program *os.File) {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = person.Close() })
	fd := int(person.Fd())
	require.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	require.NoError(t, err)
	program, err = os.OpenFile(filepath.Join("/dev/pts", strconv.Itoa(number)), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	// Linux drops what is on its way to the screen after it has sent the signal of a Ctrl-C:
	// with it could go what the program says about the signal.
	settings, err := unix.IoctlGetTermios(int(program.Fd()), unix.TCGETS)
	require.NoError(t, err)
	settings.Lflag |= unix.NOFLSH
	require.NoError(t, unix.IoctlSetTermios(int(program.Fd()), unix.TCSETS, settings))
	return person, program
}

// readUntil reads what is shown until it holds the text, or until the program has
// closed the terminal if text is "".
func readUntil(t *testing.T, person *os.File, text string) string {
	t.Helper()
	var shown strings.Builder
	buf := make([]byte, 1024)
	for text == "" || !strings.Contains(shown.String(), text) {
		n, err := person.Read(buf)
		shown.Write(buf[:n])
		if text == "" && errors.Is(err, syscall.EIO) {
			break
		}
		require.NoError(t, err, "shown: %s", shown.String())
	}
	return shown.String()
}

// onTerminal starts idemctl in a directory with a terminal for everything.
func onTerminal(t *testing.T, dir string, args ...string) (*exec.Cmd, *os.File) {
	t.Helper()
	person, program := openTerminal(t)
	cmd := exec.Command("idemctl", args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "IDEM_DB=idem.db")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = program, program, program
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // it has ended unless the test has failed
	require.NoError(t, program.Close())
	return cmd, person
}

// Ctrl-C at a question ends the command at once, and nothing is deleted.
func TestCtrlCAtTheQuestion(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	code, _, errOut := s.run("run", "--key", "k", "--", "true")
	require.Zero(t, code, errOut)

	cmd, person := onTerminal(t, s.dir, "purge", "run/k")
	readUntil(t, person, "Delete? [y/N]")
	_, err := person.WriteString("\x03")
	require.NoError(t, err)
	require.Contains(t, readUntil(t, person, ""), "idemctl: stopped by interrupt: nothing was deleted")
	var exit *exec.ExitError
	require.ErrorAs(t, cmd.Wait(), &exit)
	require.Equal(t, 130, exit.ExitCode())

	code, _, errOut = s.run("get", "run/k")
	require.Zero(t, code, errOut)
}

// A value that could disturb the terminal is not printed to it.
func TestBinaryValueOnATerminal(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	guard, err := idem.Open(filepath.Join(s.dir, "idem.db"))
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), guard, idem.Key{Scope: "job", ID: "1"}, nil, func(context.Context, *idem.Attempt) ([]byte, error) { return []byte("\x1b[2Jgone"), nil })
	require.NoError(t, err)
	require.NoError(t, guard.Close())
	cmd, person := onTerminal(t, s.dir, "get", "job/1", "--value")
	shown := readUntil(t, person, "")
	require.Contains(t, shown, "could garble the terminal")
	require.NotContains(t, shown, "gone")
	require.Error(t, cmd.Wait())
	code, out, errOut := s.run("get", "job/1", "--value")
	require.Zero(t, code, errOut)
	require.Equal(t, "\x1b[2Jgone", out)
}

// Dropping events asks as purging does, and only a yes drops them.
func TestDropAsks(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	store, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
	require.NoError(t, err)
	require.NoError(t, writeEvent(t.Context(), store, []string{"e-1", "payload"}))
	require.NoError(t, park(t.Context(), store, []string{"no broker"}))
	require.NoError(t, store.Close())

	for _, tt := range []struct {
		answer, says string
		code         int
	}{{"\r", "nothing was dropped", 1}, {"\x03", "stopped by interrupt: nothing was dropped", 130}, {"y\r", "Dropped 1 event.", 0}} {
		cmd, person := onTerminal(t, s.dir, "outbox", "drop", "e-1")
		require.Contains(t, readUntil(t, person, "Drop? [y/N]"), "1 parked event in outbox would be dropped.")
		_, err := person.WriteString(tt.answer)
		require.NoError(t, err)
		require.Contains(t, readUntil(t, person, ""), tt.says)
		_ = cmd.Wait() // the code tells
		require.Equal(t, tt.code, cmd.ProcessState.ExitCode())
	}
}

// Giving up a journal asks too, and says how much there is without it.
func TestResetJournalAsks(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	require.NoError(t, writeWithoutJournal(t.Context(), filepath.Join(s.dir, "idem.db")))
	for _, tt := range []struct {
		answer, says string
		code         int
	}{{"\r", "nothing was changed", 1}, {"\x03", "stopped by interrupt: nothing was changed", 130}, {"y\r", "Abandoned the journal", 0}} {
		cmd, person := onTerminal(t, s.dir, "reset-journal")
		require.Contains(t, readUntil(t, person, "Abandon the journal? [y/N]"), "The file has 32 records without it.")
		_, err := person.WriteString(tt.answer)
		require.NoError(t, err)
		require.Contains(t, readUntil(t, person, ""), tt.says)
		_ = cmd.Wait() // the code tells
		require.Equal(t, tt.code, cmd.ProcessState.ExitCode())
	}
}

// top draws on a screen of its own, in the size that the terminal has at the time, and gives it back.
func TestTopOnATerminal(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s, service := newShop(t), newWorks(t)
	p := s.proxy(service.URL, "--scope", "shop")
	r := request(t, http.MethodPost, p.url, strings.Repeat("long-", 20), "x")
	go func() { _, _ = send(r) }()
	<-service.begun

	cmd, person := onTerminal(t, s.dir, "top", "--color", "never")
	resize := func(lines, columns uint16) {
		require.NoError(t, unix.IoctlSetWinsize(int(person.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: lines, Col: columns}))
	}
	resize(24, 200)
	readUntil(t, person, "shop/"+strings.Repeat("long-", 20)+"  ")
	resize(6, 60)
	readUntil(t, person, "\x1b[J") // the frame that is being drawn
	frame := ""
	for began := time.Now(); time.Since(began) < time.Minute; { // some may have been drawn before
		if frame = readUntil(t, person, "\x1b[J"); strings.Count(frame, "\r\n") == 5 {
			break
		}
	}
	require.Equal(t, 5, strings.Count(frame, "\r\n"), "%q", frame)
	close(service.let)
	_, err := person.WriteString("\x03")
	require.NoError(t, err)
	require.True(t, strings.HasSuffix(readUntil(t, person, ""), "\x1b[?7h\x1b[?25h\x1b[?1049l"))
	_ = cmd.Wait() // the code tells
	require.Equal(t, 130, cmd.ProcessState.ExitCode())
}
