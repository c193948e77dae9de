package tests

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

var errUnavailable = errors.New("503 Service Unavailable")

// upload has a Go program that keeps its failures call each file once.
func (s *shop) upload(result error, files ...string) {
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"), idem.WithKeepFailure())
	require.NoError(s.t, err)
	for _, name := range files {
		_, err := idem.Do(s.t.Context(), g, idem.Key{Scope: "upload", ID: name}, nil, func(context.Context, *idem.Attempt) (int, error) {
			if result != nil {
				return 0, fmt.Errorf("put /photos/%s: %w", name, result)
			}
			return 0, nil
		})
		if result == nil {
			require.NoError(s.t, err)
		} else {
			require.ErrorContains(s.t, err, result.Error())
		}
	}
	require.NoError(s.t, g.Close())
}

// ageFailures moves every failure history into the past.
func (s *shop) ageFailures(by time.Duration) {
	s.rewrite(func(rec *idem.Record) {
		if rec.Failures != nil {
			h := *rec.Failures
			h.Since, h.LastAt = h.Since.Add(-by), h.LastAt.Add(-by)
			rec.Failures = &h
		}
	})
}

// alwaysUnavailable leaves one file that has failed in four calls over three days.
func alwaysUnavailable(s *shop) {
	s.upload(nil, "a.jpg", "b.jpg")
	for range 4 {
		s.ageFailures(24 * time.Hour)
		s.upload(errUnavailable, "stuck.jpg")
	}
}

// healedOutage leaves three files that failed twice, six hours ago, and then succeeded.
func healedOutage(s *shop) {
	files := []string{"c.jpg", "d.jpg", "e.jpg"}
	s.upload(errUnavailable, files...)
	s.upload(errUnavailable, files...)
	s.ageFailures(6 * time.Hour)
	s.upload(nil, files...)
}

func TestFailureHistoryIsShown(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	alwaysUnavailable(s)
	healedOutage(s)
	s.exits(69, "run", "--key", "waits", "--", "sh", "-c", "exit 69")
	s.rewrite(func(rec *idem.Record) {
		if rec.Key.ID == "waits" {
			h := *rec.Failures
			h.RetryAt = h.LastAt.Add(time.Hour)
			rec.Failures = &h
		}
	})
	for _, c := range []struct{ columns, command, shows, hides string }{
		{"", "get upload/stuck.jpg", `\nFailures\t4 in a row, from 20\S+ to 20\S+\n`, "Last error"},
		{"", "get upload/c.jpg", `\nFailures\t2 before it completed, from .*\nLast error\tput /photos/c.jpg: 503`, "\nError"},
		{"", "get upload/a.jpg", "completed", "Failures|rror"},
		{"80", "get run/waits", `Next call +waits until 20.* back-off; after that, it runs the work again`, "next call retries|the next call runs"},
		{"", "doctor", `retries it \(1 only after a back-off\);.* run/waits`, "c.jpg"},
		{"", "get upload/c.jpg -o json", `"failures":\{"count":2,"since":"20.*"last_error":"put .*"retry_at":null\}`, `"error":"`},
		{"", "get upload/a.jpg -o json", `"failures":null`, "last_error"},
		{"80", "ls --failing-for 1d", `upload/stuck.jpg +retryable .* 4 since 3d ago\n`, "c.jpg|waits"},
		{"120", "ls upload/", `upload/c.jpg +completed .*earlier: put /photos/c.jpg: 503.* 2, healed\n`, "waits"},
		{"", "ls upload/c -o wide", `\t-\t-\t-\n$`, "503|healed"},
		{"", "ls upload/c -o csv", `,trace,error\n`, "503|healed"},
		{"", "ls --error 503 -o name", "^upload/stuck.jpg\n$", "c.jpg"},
		{"", "report --since 12h", `Errors that have healed\n.*\n +3  put …: 503 Service Unavailable +upload/c.jpg\n`, "upload/a.jpg"},
		{"", "report --since 2h", "still failing", "healed"},
		{"", "report", "still failing", "healed"},
	} {
		_, out := s.startProgram("sh", "-c", "NO_COLOR=1 IDEM_FORCE_TTY="+c.columns+" idemctl "+c.command).end(t)
		require.Regexp(t, c.shows, out, c.command)
		require.NotRegexp(t, c.hides, out, c.command)
	}

	report := s.exits(0, "report", "--since", "12h")
	healed, _ := s.paste(report, "ls .*--contains")
	require.Equal(t, 3, strings.Count(healed, "\tcompleted\t"), healed)
	stuck, _ := s.paste(report, "ls .*--failing-for")
	require.Regexp(t, "^upload/stuck.jpg\t.*\n$", stuck)

	s.exits(0, "resolve", "upload/stuck.jpg", "--failed", "abandoned", "--reason", "deleted")
	require.NotContains(t, s.exits(0, "doctor"), "stuck.jpg")
	require.Empty(t, s.exits(0, "ls", "--failing-for", "1d"))
}
