package upgrade_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// logScript logs its arguments, one line per call. The item "stop" fails while the store is being written.
const logScript = `printf '<%s>' "$@" >>ran; echo >>ran; [ "$1:$EFFECT" != stop:original ]`

// batch runs logScript for each item in a new directory with the given files. It returns the exit code and the logged lines.
func (c idemctl) batch(r *stored.Run, files map[string]string, items string, flags []string, args ...string) (code int, ran []string) {
	cmd := c.command("each", slices.Concat([]string{"--scope", r.Key.ID}, flags, []string{"--", "sh", "-c", logScript, "sh"}, args)...)
	cmd.Dir, cmd.Env, cmd.Stdin = r.TempDir(), append(cmd.Env, "EFFECT="+r.Effect()), strings.NewReader(items)
	log := filepath.Join(cmd.Dir, "ran")
	require.NoError(r, os.WriteFile(log, nil, 0o600))
	for name, content := range files {
		path := filepath.Join(cmd.Dir, name)
		require.NoError(r, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(r, os.WriteFile(path, []byte(content), 0o600))
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		require.ErrorAs(r, err, new(*exec.ExitError))
	}
	r.Logf("%s", out)
	lines, err := os.ReadFile(log)
	require.NoError(r, err)
	return cmd.ProcessState.ExitCode(), strings.FieldsFunc(string(lines), func(c rune) bool { return c == '\n' })
}

// halfFinished leaves two items completed, one failed and two not started. A replay resumes the batch.
func (c idemctl) halfFinished(r *stored.Run, flags []string, args ...string) (code int, ran []string) {
	code, ran = c.batch(r, nil, "done/a.txt\ndone/b c.tar.gz\nstop\nleft/d.txt\nleft/e f.tar.gz\n", append(flags, "--fail-fast"), args...)
	if r.Writing {
		require.Equal(r, 1, code)
		require.Len(r, ran, 3)
	}
	return code, ran
}

func (c idemctl) resumed(r *stored.Run) { r.Observe(c.halfFinished(r, nil, "{}", "--out={}.bak")) }

// resumedWithBraces has arguments that 92833ef passed literally and 2157fa0 expands, so TestBracesKeepTheirMeaning compares the command lines.
func (c idemctl) resumedWithBraces(r *stored.Run) {
	_, ran := c.halfFinished(r, nil, "{}", "{.}", "{1}")
	for _, item := range []string{"done/a.txt", "done/b c.tar.gz"} {
		succeed(r.T, c.command("get", r.Key.ID+"/"+item))
		r.Observe(item, "ran:", slices.ContainsFunc(ran, func(line string) bool { return strings.HasPrefix(line, "<"+item+">") }))
	}
}

// rows completes two rows. A replay meets them unchanged beside a new one, respelled, and with another amount.
func (c idemctl) rows(format, key, rows, added, respelled string) func(*stored.Run) {
	return func(r *stored.Run) {
		each := func(rows string, flags ...string) {
			r.Observe(c.batch(r, nil, rows, append(flags, "--format", format, "--key", key), "{name}", "{cents}"))
		}
		each(rows)
		if !r.Writing {
			changed := strings.Replace(rows, "1999", "5", 1)
			each(rows + added)
			each(respelled)
			each(changed)
			each(changed, "--on-change", "rerun")
		}
	}
}

// inputs completes a file and a directory. A replay meets them unchanged, and then each with other content.
func (c idemctl) inputs(r *stored.Run) {
	files := map[string]string{"a.txt": "1", "dir/b.txt": "2", "dir/sub/c.txt": "3", "shared.conf": "4"}
	each := func(flags ...string) {
		r.Observe(c.batch(r, files, "a.txt\ndir\n", append(flags, "--input", "{}", "--input", "shared.conf"), "{}"))
	}
	each()
	if r.Writing {
		return
	}
	for _, name := range []string{"a.txt", "dir/sub/c.txt"} {
		files[name] = "changed"
		each()
		each("--on-change", "rerun")
	}
}
