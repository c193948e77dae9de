package cli_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/token"
)

const (
	healthyRetention  = 48 * time.Hour
	healthyDays       = 7   // three retentions, and the day on which the third ends
	healthyMaxRecords = 800 // the orders of 20 days
)

func TestHealthyStoreRaisesNoAlarm(t *testing.T) {
	retention := healthyRetention.String()
	for name, job := range map[string]func(m *machine, day int) printed{
		"cron job": func(m *machine, day int) printed {
			return m.idemctl(nil, "", "run", "--key", fmt.Sprint("backup-", day), "--retention", retention, "true")
		},
		"nightly batch": func(m *machine, day int) printed {
			var list strings.Builder
			for item := range 3 {
				fmt.Fprintf(&list, "%d-%d\n", day, item)
			}
			return m.idemctl(nil, list.String(), "each", "--scope", "dump", "--retention", retention, "true")
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			for day := range healthyDays {
				m.really(func() {
					p := job(m, day)
					require.Zero(t, p.code, p.err)
				})
				m.now = m.now.Add(24 * time.Hour)
				m.really(func() { m.requireNoAlarm(nil, day) })
			}
			m.really(func() {
				require.Equal(t, 137, m.idemctl(nil, "", "run", "--key", "killed", "sh", "-c", "kill -9 $$").code)
				m.requireAlarm(nil, "run/killed")
			})
		})
	}

	t.Run("service with tokens", func(t *testing.T) {
		m := newMachine(t)
		m.virtually(func() {
			m.maxRecords = healthyMaxRecords
			g := m.open(idem.Open, 0)
			for day := range healthyDays {
				m.serveDay(g, day, healthyRetention)
				m.requireNoAlarm(g, day)
			}
		})
	})

	t.Run("growing service", func(t *testing.T) {
		m := newMachine(t)
		m.virtually(func() {
			m.maxRecords = healthyMaxRecords
			g := m.open(idem.Open, 0)
			for day := range 2 * healthyDays {
				m.serveDay(g, day, idem.MaxRetention)
			}
			m.requireAlarm(g, "it will be full")
		})
	})
}

// serveDay waits for the morning, takes some orders, and issues a token that expires unused before the day ends.
func (m *machine) serveDay(g *idem.Guard, day int, retention time.Duration) {
	m.sleep(18 * time.Hour)
	for order := range 40 {
		_, err := idem.Do(m.t.Context(), g, idem.Key{Scope: "order", ID: fmt.Sprintf("%d-%d", day, order)}, nil,
			func(context.Context, *idem.Attempt) (int, error) { return order, nil }, idem.WithRetention(retention))
		require.NoError(m.t, err)
	}
	forms, err := token.New(g.Store(), "form", token.WithTTL(time.Hour), token.WithMemory(time.Hour))
	require.NoError(m.t, err)
	_, err = forms.Issue(m.t.Context(), "visitor")
	require.NoError(m.t, err)
	// Among the orders in a run, the token is not worth a prompt removal.
	require.NoError(m.t, idem.Internal.Engine(g.Store().(*idem.BoltStore)).Flush(m.t.Context()))
	m.sleep(6 * time.Hour)
}

func (m *machine) requireNoAlarm(api *idem.Guard, day int) {
	for _, command := range []string{"doctor", "check"} {
		p := m.idemctl(api, "", command, "--strict")
		require.Zero(m.t, p.code, "%s on day %d: %s%s", command, day, p.out, p.err)
	}
}

func (m *machine) requireAlarm(api *idem.Guard, text string) {
	p := m.idemctl(api, "", "doctor", "--strict")
	require.NotZero(m.t, p.code, p.out)
	require.Contains(m.t, p.out, text)
}
