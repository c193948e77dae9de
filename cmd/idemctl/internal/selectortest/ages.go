package selectortest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	gobatch "github.com/idembolt/idem/batch"
)

// Where is what a purge can know of the uses of a store's keys.
type Where uint8

// The places of a store.
const (
	File    Where = 1 << iota // on this machine, also behind a socket
	Crowded                   // a file with more keys than a process counts
	Remote                    // a file behind --addr
	Server

	nowhere    Where = 0
	everywhere       = File | Crowded | Remote | Server
)

const (
	day      = 24 * time.Hour
	rejected = 125 // the exit code of run
)

// aged is one row of the table: a key that changed days ago, and where a purge of what is older
// than a week keeps it.
type aged struct {
	name      string
	days      int
	call      func(k keyOfRow) // writes the key
	usedToday bool             // call is repeated
	keptOn    Where
}

func ages() []aged {
	const slides, fixed, month = true, false, 30 * day
	thisYear, recently := time.Now().UTC().Year(), time.Now().UTC().Add(-2*day)
	return []aged{
		{"run, replayed", 10, run(""), true, everywhere},
		{"run, unused", 10, run(""), false, Server},
		{"run, unused for longer than a renewal takes", 90, run(""), false, nowhere},
		{"run, renewed", 90, run(""), true, everywhere},
		{"run with a retention, replayed", 10, run("--retention 30d"), true, everywhere &^ Server},
		{"run with a retention, unused", 10, run("--retention 30d"), false, nowhere},
		{"run, its input rejected", 10, changedInput(""), true, everywhere},
		{"run with a retention, its input rejected", 10, changedInput("--retention 30d"), true, everywhere},
		{"run, its command rejected", 10, changedCommand, true, everywhere},
		{"a function, its input rejected", 20, changedArgument, true, everywhere &^ Server},
		{"a back-off that has not ended", 10, backingOff(11 * day), false, everywhere},
		{"a back-off that has ended", 20, backingOff(day), false, nowhere},
		{"run, this boot", 90, run("--once-per boot"), false, everywhere},
		{"run, another boot", 90, stored("run", "", "@boot-0"), false, Remote | Server},
		{"run, this year", 90, stored("run", "", fmt.Sprintf("@year-%d@UTC", thisYear)), false, everywhere},
		{"run, a period that has just ended", 10, stored("run", "", recently.Format("@2006-01-02@UTC")), false, everywhere},
		{"run, such a period in a zone without a name", 10, stored("run", "", recently.Format("@2006-01-02@+01:00")), false, everywhere},
		{"run, an old period", 10, stored("run", "", "@2020-01@UTC"), false, nowhere},
		{"run, an old period in a zone without a name", 10, stored("run", "", "@2020-01@+01:00"), false, nowhere},

		{"each, listed", 10, each(""), true, everywhere},
		{"each, its job has stopped", 10, each(""), false, Server},
		{"each, its job has stopped long ago", 90, each(""), false, nowhere},
		{"each, listed with a chosen retention", 10, each("--keep-listed --retention 30d"), true, everywhere},
		{"each, listed with a fixed retention", 10, each("--retention 30d"), true, everywhere},
		{"each, listed with a fixed retention and a limit", 10, each("--retention 30d --limit 5"), true, everywhere},
		{"each with a fixed retention, its job has stopped", 10, each("--retention 30d"), false, nowhere},
		{"each, this year", 90, stored("run", fmt.Sprintf("@year-%d@UTC", thisYear), ""), false, everywhere},
		{"each, an old period", 10, stored("run", "@2020-01@Europe.Berlin", ""), false, nowhere},
		{"a Go batch, listed", 10, goBatch(), true, everywhere},
		{"a Go batch, listed with a fixed retention", 20, goBatch(idem.WithRetention(month)), true, everywhere},
		{"a Go batch with a fixed retention, its job has stopped", 20, goBatch(idem.WithRetention(month)), false, nowhere},

		{"a function, replayed", 20, do("func", month, fixed), true, everywhere &^ Server},
		{"a function, whose expiry may be a sliding one", 10, do("func", month, fixed), false, Server},
		{"a function, unused", 20, do("func", month, fixed), false, nowhere},
		{"a function, this year", 90, stored("func", "", fmt.Sprintf("@year-%d@UTC", thisYear)), false, everywhere},
		{"a sliding key, replayed", 10, do("func", 3*month, slides), true, everywhere},
		{"a sliding key, renewed", 20, do("func", month, slides), true, everywhere},
		{"a sliding key, unused", 10, do("func", month, slides), false, Server},
		{"a sliding key, unused for longer than a renewal takes", 20, do("func", month, slides), false, nowhere},
		{"a tool's key, unused", 10, do("func", 400*day, slides), false, Crowded | Server},
		{"a tool's key, unused for longer than a renewal takes", 90, do("func", 400*day, slides), false, nowhere},
		{"a program's kind, renewed", 20, do("refund", month, slides), true, everywhere},
		{"a request", 20, stored("http", "", ""), false, nowhere},
		{"a remote call", 20, stored("rpc", "", ""), false, nowhere},
		{"a message", 20, stored("inbox", "", ""), false, nowhere},
		{"an imported key", 20, stored("imported", "", ""), false, nowhere},
	}
}

// keyOfRow writes the key of one row for one tool.
type keyOfRow struct {
	Access
	t     *testing.T
	scope string
}

func run(flags string) func(keyOfRow) {
	return func(k keyOfRow) { k.run(k.t, nil, "run --scope "+k.scope+" --key k "+flags+" -- true") }
}

// changedInput has another input in a repeated call, which is rejected.
func changedInput(flags string) func(keyOfRow) {
	inputs := make(map[string]string) // by scope
	return func(k keyOfRow) {
		input, repeated := inputs[k.scope]
		code := rejected
		if !repeated {
			input, code = filepath.Join(k.t.TempDir(), "input"), 0
			inputs[k.scope] = input
		}
		require.NoError(k.t, os.WriteFile(input, fmt.Append(nil, repeated), 0o600))
		k.exits(k.t, code, query{{name: "input", value: input}}, "run --scope "+k.scope+" --key k "+flags+" -- true")
	}
}

// changedCommand has another argument in a repeated call, which is rejected.
func changedCommand(k keyOfRow) {
	if k.run(k.t, nil, "ls -o name --scope "+k.scope) == "" {
		run("")(k)
		return
	}
	k.exits(k.t, rejected, nil, "run --scope "+k.scope+" --key k -- true again")
}

// changedArgument is changedCommand for a function with a fixed retention.
func changedArgument(k keyOfRow) {
	k.Guard(func(g *idem.Guard) {
		key := idem.Key{Scope: k.scope, ID: "k"}
		_, err := g.Store().Get(k.t.Context(), key)
		repeated := err == nil
		_, err = idem.Do(k.t.Context(), g, key, repeated,
			func(context.Context, *idem.Attempt) (int, error) { return 1, nil }, idem.WithRetention(30*day))
		if repeated {
			require.ErrorIs(k.t, err, idem.ErrMismatch)
		} else {
			require.NoError(k.t, err)
		}
	})
}

// backingOff writes a failure that imposes the wait. A real one takes many failures to grow to days.
func backingOff(wait time.Duration) func(keyOfRow) {
	return func(k keyOfRow) {
		k.Guard(func(g *idem.Guard) {
			now := idem.StoreNow(g.Store())
			_, err := g.Store().Create(k.t.Context(), idem.Record{
				Key: idem.Key{Scope: k.scope, ID: "k"}, Kind: "func", State: idem.Interrupted, Resume: true, Error: "refused",
				CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(wait + 30*day),
				Failures: &idem.FailureHistory{Count: 30, Since: now, LastAt: now, LastError: "refused", RetryAt: now.Add(wait)},
			})
			require.NoError(k.t, err)
		})
	}
}

func each(flags string) func(keyOfRow) {
	return func(k keyOfRow) {
		list := filepath.Join(k.t.TempDir(), "list")
		require.NoError(k.t, os.WriteFile(list, []byte("k\n"), 0o600))
		k.run(k.t, query{{name: "file", value: list}}, "each --scope "+k.scope+" "+flags+" -- true {}")
	}
}

func goBatch(options ...idem.CallOption) func(keyOfRow) {
	return func(k keyOfRow) {
		k.Guard(func(g *idem.Guard) {
			_, err := gobatch.Run(k.t.Context(), g, k.scope, slices.Values([]string{"k"}), func(id string) string { return id },
				func(context.Context, string) (int, error) { return 1, nil }, gobatch.With(options...))
			require.NoError(k.t, err)
		})
	}
}

func do(kind string, retention time.Duration, slides bool) func(keyOfRow) {
	options := []idem.CallOption{idem.WithKind(kind), idem.WithRetention(retention)}
	if slides {
		options = append(options, idem.WithSlidingRetention())
	}
	return func(k keyOfRow) {
		k.Guard(func(g *idem.Guard) {
			_, err := idem.Do(k.t.Context(), g, idem.Key{Scope: k.scope, ID: "k"}, nil,
				func(context.Context, *idem.Attempt) (int, error) { return 1, nil }, options...)
			require.NoError(k.t, err)
		})
	}
}

// stored writes a record whose scope and id have those endings. One without a period has a fixed
// retention of 30 days.
func stored(kind, ofScope, ofID string) func(keyOfRow) {
	return func(k keyOfRow) {
		k.Guard(func(g *idem.Guard) {
			now, retention := idem.StoreNow(g.Store()), 30*day
			if ofScope+ofID != "" {
				retention = 500 * day
			}
			_, err := g.Store().Create(k.t.Context(), idem.Record{
				Key: idem.Key{Scope: k.scope + ofScope, ID: "k" + ofID}, Kind: kind, State: idem.Completed,
				CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(retention),
			})
			require.NoError(k.t, err)
		})
	}
}

// age moves the key into the past.
func (k keyOfRow) age(days int) {
	k.Guard(func(g *idem.Guard) {
		var found []idem.Record
		for rec, err := range g.Store().Scan(k.t.Context(), idem.Query{Prefix: k.scope}) {
			require.NoError(k.t, err)
			found = append(found, rec)
		}
		require.Len(k.t, found, 1, k.scope)
		rec := found[0]
		times := []*time.Time{&rec.CreatedAt, &rec.StartedAt, &rec.UpdatedAt, &rec.ExpiresAt}
		if h := rec.Failures; h != nil {
			times = append(times, &h.Since, &h.LastAt, &h.RetryAt)
		}
		for _, at := range times {
			*at = at.Add(-time.Duration(days) * day)
		}
		_, err := g.Store().Swap(k.t.Context(), rec.Version, rec)
		require.NoError(k.t, err)
	})
}

// CheckAges checks that purge and the web UI delete a key by the age of its last use, and that
// other commands select it by the age of its last change.
func CheckAges(t *testing.T, a Access, where Where) {
	t.Helper()
	rows, tools := ages(), []string{"purge", "page"}
	scopeOf := func(tool string, row int) string { return fmt.Sprintf("age-%s-%02d", tool, row) }
	used := 0
	for i, row := range rows {
		for _, tool := range tools {
			k := keyOfRow{a, t, scopeOf(tool, i)}
			row.call(k)
			if k.age(row.days); row.usedToday {
				row.call(k)
			}
		}
		if row.keptOn&where != 0 {
			used++
		}
	}
	const old = " --older-than 7d --prefix age-purge"
	for _, command := range []string{"ls -o name", "purge --keep-keys --dry-run -o name"} {
		assert.Len(t, lines(a.run(t, nil, command+old)), len(rows), command)
	}
	type outcome struct {
		Deleted int `json:"deleted"`
		Used    int `json:"used_since"`
	}
	assert.Equal(t, outcome{len(rows) - used, used}, decode[outcome](t, a.run(t, nil, "purge --yes -o json"+old)))
	a.serveUI(t, "--allow-writes").confirm(t, "bulk?do=remove&all=yes&older_than=7d&prefix=age-page", "bulk-apply")
	left := a.run(t, nil, "ls -o name --prefix age-")
	for i, row := range rows {
		for _, tool := range tools {
			assert.Equal(t, row.keptOn&where != 0, strings.Contains(left, scopeOf(tool, i)), "%s keeps: %s", tool, row.name)
		}
	}
}
