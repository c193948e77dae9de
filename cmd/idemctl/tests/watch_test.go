//go:build unix

package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// follow starts idemctl tail and waits until it follows the service.
func (s *shop) follow(args ...string) *front {
	s.t.Helper()
	f := command(s.t, s.dir, []string{"IDEM_DB=" + filepath.Join(s.dir, "idem.db")}, "idemctl", append([]string{"tail"}, args...)...)
	f.await(s.t, "Following idem.db.")
	return f
}

// TestTail follows a proxy, by everything and by failures only, until Ctrl-C and until the service ends.
func TestTail(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), newWorks(t)
	close(service.let)
	p := s.proxy(service.URL, "--scope", "shop")
	all, failed := s.follow("-o", "jsonl"), s.follow("run/", "--event", "released,interrupted")
	require.Equal(t, "executed", post(t, p.url, "order-1").status)
	require.Equal(t, "replayed", post(t, p.url, "order-1").status)
	code, _, errOut := s.run("run", "--key", "nightly", "--", "sh", "-c", "exit 3")
	require.Equal(t, 3, code, errOut)

	require.Regexp(t, `^"executed","key":"shop/order-1","kind":"http",.*"ran_ms":`, eventOf(t, all))
	require.Regexp(t, `^"replayed","key":"shop/order-1"`, eventOf(t, all))
	require.Regexp(t, `^"released","key":"run/nightly","kind":"run"`, eventOf(t, all))
	failed.await(t, "20") // the year: the service does not wait until it has come
	require.NoError(t, all.Process.Signal(os.Interrupt))
	code, said := all.end(t)
	require.Equal(t, 130, code)
	require.NotContains(t, said, "idemctl:", "Ctrl-C is how it ends")

	require.NoError(t, p.Process.Signal(os.Interrupt))
	code, _ = p.end(t)
	require.Zero(t, code, "nobody waits for followers")
	code, said = failed.end(t)
	require.Equal(t, 6, code)
	require.Regexp(t, `^Following idem.db.*\n[0-9TZ:-]+\treleased\trun/nightly\t[0-9.]+[mµ]?s\tthe command ended with exit code 3\nidemctl: the service has ended\n$`, said)
}

// eventOf returns the next line of JSON from its event on.
func eventOf(t *testing.T, f *front) string {
	t.Helper()
	_, event, found := strings.Cut(f.await(t, `{"at":"`), `"event":`)
	require.True(t, found)
	return event
}
