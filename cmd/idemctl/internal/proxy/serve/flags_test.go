package serve

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/proxy"
)

const required = "<<: {to: 'http://127.0.0.1:3000', scope: shop, credentials: usual}\n"

func parseFlags(t *testing.T, file string, args ...string) *proxyFlags {
	t.Helper()
	path := filepath.Join(t.TempDir(), "proxy.yaml")
	require.NoError(t, os.WriteFile(path, []byte(file), 0o600))
	f, cmd := new(proxyFlags), new(cobra.Command)
	f.register(cmd)
	require.NoError(t, cmd.ParseFlags(append(args, "--config", path)))
	return f
}

func load(t *testing.T, file string, args ...string) *proxy.Config {
	t.Helper()
	c, errs := parseFlags(t, file, args...).config(t.Context())
	require.Empty(t, errs)
	return c
}

func TestEveryFlagIsValidInTheFile(t *testing.T) {
	t.Parallel()
	values := map[string][2]string{
		"listen": {"127.0.0.1:1", "127.0.0.1:2"}, "to": {"http://a.example", "http://b.example"}, "scope": {"a", "b"},
		"scope-header": {"X-A", "X-B"}, "credentials": {"X-A, X-B", "none"}, "cors-origin": {"https://a.example, https://b.example", "*"},
		"error-format": {"Stripe", "problem"}, "policy": {"payments", "api"}, "timeout": {"1500us", "5m"}, "drain": {"1m", "0"},
		"optional-key": {"true", "false"}, "fail-open": {"true", "false"}, "route": {"POST /a policy=orders"},
	}
	newProxyCommand(new(app.App)).Flags().VisitAll(func(flag *pflag.Flag) {
		name, value := flag.Name, values[flag.Name]
		file := required + name + ": " + value[0]
		if name == "config" || name == "check" {
			_, errs := parseFlags(t, file).config(t.Context())
			require.ErrorContains(t, errs[0], "give it on the command line")
			return
		}
		require.Contains(t, values, name)
		require.NotEqual(t, load(t, required), load(t, file), name)
		require.EqualExportedValues(t, load(t, required, "--"+name+"="+value[0]), load(t, file), name)
		if override := "--" + name + "=" + value[1]; name != "route" {
			require.Equal(t, load(t, required, override), load(t, file, override), override)
		}
	})
}

func TestPolicyInTheFile(t *testing.T) {
	t.Parallel()
	require.Equal(t, "payments", load(t, required+"policy: payments", "--route=/a", "--policy=orders").Policy)
	_, errs := parseFlags(t, required+"policy: payment").config(t.Context())
	require.ErrorContains(t, errs[0], `proxy.yaml:2: unknown policy "payment"`)
}

func TestStoreInTheFile(t *testing.T) {
	t.Parallel()
	f := parseFlags(t, required+"db: shop.db\nlock-timeout: 0")
	c, errs := f.config(t.Context())
	require.Empty(t, errs)
	global := app.GlobalFlags{LockTimeout: time.Second}
	f.selectStore(&global, c)
	require.Equal(t, app.GlobalFlags{DB: filepath.Join(filepath.Dir(f.file), "shop.db")}, global)
}

func TestFileSpellings(t *testing.T) {
	t.Parallel()
	const clean = required + "fail-open: true\nroutes: {POST /a: {policy: orders}, POST /b: }"
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+clean)))
	require.NoError(t, err)
	for _, file := range []string{
		string(wide), "\ufeff" + clean,
		required + "fail-open: Yes\nroute: [POST /a policy=orders, POST /b]",
		required + "fail-open: on\nroutes:\n- POST /a: {policy: orders}\n- POST /b",
	} {
		require.EqualExportedValues(t, load(t, clean), load(t, file), file)
	}
}
