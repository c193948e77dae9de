package app

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/idembolt/idem"
)

func TestCorruptionHintSuitsTheStore(t *testing.T) {
	t.Parallel()
	for try, flags := range map[string]GlobalFlags{
		"idemctl --db jobs.db check, or idemctl --db jobs.db salvage --in-place":       {DB: "jobs.db"},
		"idemctl --addr unix:///jobs.sock check":                                       {Addr: "unix:///jobs.sock"},
		"idemctl --db redis://db ls --state damaged, then the database server's tools": {DB: "redis://db"},
	} {
		var said strings.Builder
		a := &App{Err: &said, Started: true, Flags: flags, Getenv: func(string) string { return "" }}
		a.Report(t.Context(), idem.ErrCorrupt)
		assert.Contains(t, said.String(), "\nTry: "+try+"\n")
	}
}

func TestWithStoreLeavesQuotedTextAlone(t *testing.T) {
	t.Parallel()
	const message = "record of %q: see %s check"
	const key = `run/a "idemctl check"`
	a := &App{Flags: GlobalFlags{DB: "jobs.db"}}
	assert.Equal(t, fmt.Sprintf(message, key, "idemctl --db jobs.db"), a.WithStore(fmt.Sprintf(message, key, "idemctl")))
}
