package serve

import (
	"regexp"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

func TestWritingAFlagsDefaultEqualsOmittingIt(t *testing.T) {
	t.Parallel()
	defaults := map[string]string{"error-format": "problem"} // listed only in docs/proxy.md
	inUsage := regexp.MustCompile(`\(default ([^ )]+)\)`)
	newProxyCommand(new(app.App)).Flags().VisitAll(func(flag *pflag.Flag) {
		if match := inUsage.FindStringSubmatch(flag.Usage); match != nil {
			defaults[flag.Name] = match[1]
		} else if flag.DefValue != "" && flag.Name != "check" {
			defaults[flag.Name] = flag.DefValue
		}
	})
	require.GreaterOrEqual(t, len(defaults), 6)
	omitted := load(t, required)
	for name, value := range defaults {
		require.EqualExportedValues(t, omitted, load(t, required, "--"+name+"="+value), "--%s=%s", name, value)
		require.EqualExportedValues(t, omitted, load(t, required+name+": "+value), "%s: %s", name, value)
	}
}
