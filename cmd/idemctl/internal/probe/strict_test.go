package probe

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// charges replays the response of a key without marking it as a replay.
type charges struct {
	storesCutOff, alike bool

	mu     sync.Mutex
	ids    map[string]int
	broken map[string]bool
}

func (c *charges) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := r.Header.Get("Idempotency-Key")
	if _, err := io.Copy(io.Discard, r.Body); err != nil || c.broken[key] {
		c.broken[key] = c.storesCutOff
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if c.ids[key] == 0 && !c.alike {
		c.ids[key] = len(c.ids) + 1
	}
	_, _ = fmt.Fprintf(w, `{"id":%d}`, c.ids[key])
}

func TestStrictWithoutEffects(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, flags string
		service     *charges
		verdicts    string
		passes      bool
	}{
		{"correct", "--strict --only repeat,hang-up,cut-off", new(charges), "ok skipped skipped", true},
		{"not strict", "--only hang-up,cut-off", new(charges), "unclear unclear", true},
		{"visible fault", "--strict --only cut-off", &charges{storesCutOff: true}, "wrong", false},
		{"responses prove nothing", "--strict --only repeat", &charges{alike: true}, "unclear", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			tt.service.ids, tt.service.broken = make(map[string]int), make(map[string]bool)
			server := httptest.NewServer(tt.service)
			defer server.Close()
			var out strings.Builder
			cmd := newProbeCommand(&app.App{
				Out: &out, Err: io.Discard, Getenv: func(string) string { return "" },
				Flags: app.GlobalFlags{Output: "json", Time: "iso", Color: "never"},
			})
			cmd.SilenceErrors, cmd.SilenceUsage = true, true
			cmd.SetArgs(strings.Fields(tt.flags + " --yes curl -d amount=5 " + server.URL))
			err := cmd.ExecuteContext(t.Context())
			require.Equal(t, tt.passes, err == nil, "%v: %s", err, &out)
			var report struct {
				Checks []struct {
					Verdict string `json:"verdict"`
				} `json:"checks"`
			}
			require.NoError(t, json.Unmarshal([]byte(out.String()), &report))
			var verdicts []string
			for _, check := range report.Checks {
				verdicts = append(verdicts, check.Verdict)
			}
			require.Equal(t, tt.verdicts, strings.Join(verdicts, " "))
		})
	}
}
