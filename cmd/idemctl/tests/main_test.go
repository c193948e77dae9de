// These tests run idemctl as a process.
package tests

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/cmd/idemctl/internal/stepstest"
	"github.com/idembolt/idem/internal/testkit/needs"
	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
)

func TestMain(m *testing.M) {
	stepstest.Main(idem.Open)
	testscript.Main(defaultSignals{m}, map[string]func(){
		"idemctl":    idemctlMain,
		"lockholder": lockHolder,
		"measured":   measured,
		"effect":     effect,
		"traveler":   traveler,
	})
}

// idemctlMain is the main function of idemctl, which a test cannot import.
func idemctlMain() {
	os.Exit(cli.Run(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.Getenv))
}

// defaultSignals runs the tests so that their children inherit no ignored signal, as they would under nohup or in a background job.
type defaultSignals struct{ *testing.M }

// Run implements testscript.TestingM.
func (m defaultSignals) Run() int {
	for _, sig := range []os.Signal{syscall.SIGINT, syscall.SIGHUP} { // the runtime catches the others
		if signal.Ignored(sig) {
			signal.Notify(make(chan os.Signal, 1), sig)
		}
	}
	return m.M.Run()
}

// noonZone returns a time zone in which it is about noon, so that no day, week or month ends during a test.
func noonZone() string { return fmt.Sprintf("Etc/GMT%+d", time.Now().UTC().Hour()-12) }

// TestScripts runs every script in testdata/script. UPDATE=1 rewrites the
// expected output in them.
func TestScripts(t *testing.T) {
	smoke := []string{"each", "get", "help", "info", "locked", "ls", "run_anywhere", "screens_busy", "screens_one", "screens_widths", "stats"}
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		WorkdirRoot:         needs.SocketDir(t),
		RequireExplicitExec: true,
		UpdateScripts:       os.Getenv("UPDATE") != "",
		Setup: func(env *testscript.Env) error {
			if script, ok := env.T().(testing.TB); ok && !slices.Contains(smoke, path.Base(script.Name())) {
				needs.Time(script)
			}
			env.Setenv("IDEM_DB", "idem.db")
			for _, name := range []string{"NO_COLOR", "FORCE_COLOR", "CLICOLOR_FORCE", "IDEM_COLOR", "IDEM_FORCE_TTY", "XDG_STATE_HOME"} {
				env.Setenv(name, "")
			}
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("NOON", noonZone())
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"seed":        seed,
			"pattern":     pattern,
			"zeropages":   zeroPages,
			"damage":      damage,
			"losejournal": loseJournal,
			"holdlock":    holdLock,
			"serve":       serve,
			"careless":    careless,
			"exitcode":    exitCode,
			"follow":      follow,
			"json":        checkJSON,
			"jsonl":       checkJSONL,
			"screen":      screen,
		},
	})
}
