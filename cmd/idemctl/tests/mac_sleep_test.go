//go:build unix

package tests

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin"
)

// mac is a machine of .ci/imitated-mac, which a test can put to sleep.
type mac struct {
	*shop
	asleep time.Duration
}

// These settings of the environment decide whether a process gets the machine's clocks. One without
// them cannot determine for how long the machine has slept.
const (
	withClocks    = "IDEM_MAC_SANDBOX="
	withoutClocks = "IDEM_MAC_SANDBOX=1"
)

func newMac(t *testing.T) *mac {
	if os.Getenv("IDEM_IMITATED_MAC") == "" {
		t.Skip("only .ci/imitated-mac can let the machine sleep")
	}
	t.Parallel()
	m := &mac{shop: newShop(t)}
	require.NoError(t, os.WriteFile(filepath.Join(m.dir, "asleep"), nil, 0o600))
	return m
}

func (m *mac) sleep(d time.Duration) {
	m.asleep += d
	require.NoError(m.t, os.Truncate(filepath.Join(m.dir, "asleep"), int64(m.asleep/time.Second)))
}

// idemctl starts idemctl on the machine.
func (m *mac) idemctl(clocks string, args ...string) *child {
	env := []string{"IDEM_MAC_SLEEP=" + filepath.Join(m.dir, "asleep"), clocks, "idemctl", "--lock-timeout", "1m"}
	return m.startProgram("env", slices.Concat(env, args)...)
}

// serve lets a service hold the store, so that jobs go through its socket.
func (m *mac) serve() {
	m.idemctl(withClocks, "proxy", "--listen", "127.0.0.1:0", "--to", "http://127.0.0.1:1", "--scope", "unused", "--credentials", "none")
	require.Eventually(m.t, func() bool {
		_, err := os.Stat(filepath.Join(m.dir, "idem.db"+admin.SocketSuffix))
		return err == nil
	}, time.Minute, 10*time.Millisecond)
}

// job starts a call of idemctl whose command logs its start. The first one to start runs until
// the file "gate" exists.
func (m *mac) job(clocks string, call ...string) *child {
	const script = `echo started >>log; mkdir first || exit 0; echo running; until [ -e gate ]; do sleep 0.02; done`
	return m.idemctl(clocks, slices.Concat(call, []string{"--", "sh", "-c", script, "sh"})...)
}

func (m *mac) ends(c *child, want, starts int) {
	m.t.Helper()
	code, _ := c.end(m.t)
	require.Equal(m.t, want, code, c.err)
	require.Len(m.t, m.lines("log"), starts, c.err)
}

func (m *mac) letJobsEnd() {
	require.NoError(m.t, os.WriteFile(filepath.Join(m.dir, "gate"), nil, 0o600))
}

func TestSleepRunsNoJobTwice(t *testing.T) {
	for name, call := range map[string][]string{
		"run":       {"run", "--key", "backup"},
		"run again": {"run", "--key", "backup", "--on-interrupted", "rerun"},
		"each":      {"each", "--scope", "backup", "--file", "list", "--wait", "0", "--line-buffer", "--on-interrupted", "rerun"},
	} {
		const short, long = 30 * time.Minute, 45 * 24 * time.Hour
		for _, c := range []struct {
			asleep time.Duration
			served bool
		}{{short, false}, {long, false}, {short, true}, {long, true}} {
			t.Run(fmt.Sprintf("%s/%s/served=%t", name, c.asleep, c.served), func(t *testing.T) {
				m := newMac(t)
				if c.served {
					m.serve()
				}
				require.NoError(t, os.WriteFile(filepath.Join(m.dir, "list"), []byte("item\n"), 0o600))
				first := m.job(withClocks, call...)
				first.line(t)
				m.sleep(c.asleep)
				m.ends(m.job(withClocks, call...), 75, 1)
				m.letJobsEnd()
				m.ends(first, 0, 1)
				m.ends(m.job(withClocks, call...), 0, 1)
			})
		}
	}
}

// A record expires when its retention has passed, and no sooner, whichever process wrote the file last.
func TestSleepCountsOnceTowardsARetention(t *testing.T) {
	for name, order := range map[string][]string{
		"upgraded":    {withoutClocks, withClocks, withClocks, withClocks},
		"alternating": {withoutClocks, withClocks, withoutClocks, withClocks},
		"downgraded":  {withClocks, withoutClocks, withClocks, withoutClocks},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMac(t)
			m.letJobsEnd()
			starts := 0
			for i, clocks := range order {
				m.sleep(10 * time.Hour)
				if i == 0 || i == 3 { // 30 hours apart
					starts++
				}
				m.ends(m.job(clocks, "run", "--key", "daily", "--retention", "21h"), 0, starts)
				starts++
				m.ends(m.job(clocks, "run", "--key", "writer", "--force"), 0, starts)
			}
		})
	}
}

func TestOutcomeAfterASleepLastsInASharedFile(t *testing.T) {
	for name, c := range map[string]struct{ running, other string }{
		"old job": {withoutClocks, withClocks},
		"new job": {withClocks, withoutClocks},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMac(t)
			call := []string{"run", "--key", "backup"}
			first := m.job(c.running, call...)
			first.line(t)
			m.ends(m.job(c.other, call...), 75, 1)
			m.ends(m.job(c.other, "run", "--key", "writer"), 0, 2)
			m.sleep(10 * time.Hour)
			m.letJobsEnd()
			m.ends(first, 0, 2)
			m.sleep(23 * time.Hour)
			m.ends(m.job(c.other, call...), 0, 2)
			m.ends(m.job(c.running, call...), 0, 2)
		})
	}
}
