package cli_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/stepstest"
	appearance "github.com/idembolt/idem/internal/inspect/shown"
)

// afterDowntime returns a machine whose service is down. Since it stopped, its keys pay/done and pay/open, which is interrupted, have
// passed their expiry, and so has run/job.
func afterDowntime(t *testing.T) *machine {
	m := newMachine(t)
	m.really(func() {
		p := m.idemctl(nil, "", "run", "--key", "job", "--retention", "1h", "--", "true")
		require.Zero(t, p.code, p.err)
	})
	m.virtually(func() {
		g := m.open(idem.Open, 0)
		for id, failure := range map[string]error{"done": nil, "open": idem.Unknown(errors.New("timeout"))} {
			_, err := idem.Do(m.t.Context(), g, idem.Key{Scope: "pay", ID: id}, nil,
				func(context.Context, *idem.Attempt) (int, error) { return 1, failure }, idem.WithRetention(time.Hour))
			require.ErrorIs(m.t, err, failure)
		}
		dropFloor(m.t, g, idem.Key{Scope: "pay", ID: "open"})
		m.sleep(tick)
		require.NoError(m.t, g.Close())
	})
	m.now = m.now.Add(24 * time.Hour)
	return m
}

// dropFloor lets an interrupted record expire with its retention, as those of older stores do.
func dropFloor(t *testing.T, g *idem.Guard, key idem.Key) {
	rec, err := g.Store().Get(t.Context(), key)
	require.NoError(t, err)
	rec.ExpiresAt, rec.Floor = rec.OrdinaryExpiry(), idem.Floor{}
	_, err = g.Store().Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)
}

func TestEveryCommandSeesTheGracePeriod(t *testing.T) {
	for _, route := range []string{"file", "held file", "socket"} {
		t.Run(route, func(t *testing.T) {
			m := afterDowntime(t)
			m.really(func() {
				var writeThrough *idem.Guard
				until := `until 15m after the service starts`
				switch route {
				case "held file":
					writeThrough, until = m.open(idem.Open, 0), `until 2030-01-02T00:3[56]`
				case "socket":
					m.open(idem.Open, 0, admin.Socket(admin.Config{}))
					until = `until 2030-01-02T00:3[56]`
				}
				succeed := func(api *idem.Guard, args ...string) printed {
					p := m.idemctl(api, "", args...)
					require.Zero(t, p.code, "%q: %s", args, p.err)
					return p
				}

				p := succeed(nil, "ls")
				require.Regexp(t, `pay/done\s+completed`, p.out)
				require.Regexp(t, `pay/open\s+interrupted`, p.out)
				require.NotContains(t, p.out, "run/job")
				require.Contains(t, p.err, "2 records were past the expiry but kept for a grace period")
				for key, action := range map[string]idem.Action{"pay/done": idem.ActionReplay, "pay/open": idem.ActionReject} {
					p = succeed(nil, "get", key)
					require.Regexp(t, `Next call:?\s+`+appearance.ActionWords(action)+" "+until, p.out)
					require.Regexp(t, `Grace:?\s+kept past its expiry, because the service was down`, p.out)
					s := decode[shown](t, succeed(nil, "get", key, "-o", "json").out)
					require.Equal(t, action, s.NextCall)
					require.WithinDuration(t, m.now.Add(defaultGrace), s.GraceUntil, time.Minute)
					require.WithinDuration(t, s.GraceUntil, m.listed(nil)[key].GraceUntil, time.Minute)
				}

				require.Equal(t, app.ExitNotFound, m.idemctl(nil, "", "get", "run/job").code)
				if route == "file" { // a service's janitor may have removed it
					require.Equal(t, map[string]shown{"run/job": {Key: "run/job", State: admin.StateExpired, NextCall: idem.ActionRun}},
						m.listed(nil, "--state", "expired"))
				}

				type plan struct {
					Deleted int `json:"deleted"`
					InGrace int `json:"in_grace"`
				}
				require.Equal(t, 2, decode[plan](t, succeed(writeThrough, "purge", "--expired", "--yes", "-o", "json").out).InGrace)
				require.Contains(t, succeed(writeThrough, "purge", "--expired", "--yes").err, "2 records were past the expiry but kept")
				require.Len(t, m.listed(nil), 2)

				succeed(writeThrough, "purge", "pay/done", "--keep-keys", "--yes")
				p = succeed(nil, "get", "pay/done")
				require.Regexp(t, `without its result, `+until, p.out)
				require.Regexp(t, `Grace:?\s+kept past its expiry`, p.out)

				succeed(writeThrough, "resolve", "pay/open", "--failed", "declined", "--reason", "checked", "--yes")
				require.Equal(t, plan{Deleted: 1}, decode[plan](t, succeed(writeThrough, "purge", "pay/done", "--yes", "-o", "json").out))
				require.Equal(t, map[string]shown{"pay/open": {Key: "pay/open", State: "failed", NextCall: idem.ActionFail}}, m.listed(nil))
			})
		})
	}
}

func TestAPIAndPageSeeTheGracePeriod(t *testing.T) {
	m := afterDowntime(t)
	m.virtually(func() {
		t, g, ends := m.t, m.open(idem.Open, 0), m.now.Add(defaultGrace)
		api, page := admin.New(g, admin.Config{}), ui.New(g, ui.Config{})
		defer func() { require.NoError(t, errors.Join(api.Close(), page.Close())) }()
		fetch := func(h http.Handler, target string, status int) string {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
			require.Equal(t, status, w.Code, "%s: %s", target, w.Body)
			return w.Body.String()
		}
		kept := []shown{{"pay/done", "completed", idem.ActionReplay, ends}, {"pay/open", "interrupted", idem.ActionReject, ends}}

		m.sleep(defaultGrace - time.Second)
		require.Equal(t, kept, decode[struct{ Records []shown }](t, fetch(api, "/v1/records", http.StatusOK)).Records)
		for _, want := range kept {
			require.Equal(t, want, decode[shown](t, fetch(api, "/v1/record?key="+want.Key, http.StatusOK)))
			require.Equal(t, want, m.listed(nil)[want.Key])
			require.Contains(t, fetch(page, "/record?key="+want.Key, http.StatusOK), "so it is kept for a grace period")
		}
		fetch(api, "/v1/record?key=run/job", http.StatusNotFound)
		fetch(page, "/record?key=run/job", http.StatusNotFound)

		m.sleep(time.Second)
		require.Empty(t, m.listed(nil))
		for _, gone := range kept {
			fetch(api, "/v1/record?key="+gone.Key, http.StatusNotFound)
			fetch(page, "/record?key="+gone.Key, http.StatusNotFound)
		}
	})
}

func TestDeadlineOfStepsIncludesTheGracePeriod(t *testing.T) {
	for _, flags := range []string{"--retry", "--retry --retention 1s"} {
		t.Run(flags, func(t *testing.T) {
			m := newMachine(t)
			m.virtually(func() {
				g := m.open(idem.Open, 0)
				job := stepstest.Job{Key: idem.Key{Scope: "book", ID: "1"}, Lose: "charge"}
				require.ErrorContains(m.t, job.Call(m.t.Context(), g, func(string) {}), "no answer")
				dropFloor(m.t, g, job.Key)
				m.sleep(tick)
				require.NoError(m.t, g.Close())
			})
			m.now = m.now.Add(24 * time.Hour)
			m.virtually(func() {
				p := m.idemctl(nil, "", strings.Fields("resolve book/1 --reason r --yes "+flags)...)
				require.Zero(m.t, p.code, p.err)
				require.Contains(m.t, p.err, m.now.Add(defaultGrace).UTC().Format(time.RFC3339))
			})
		})
	}
}
