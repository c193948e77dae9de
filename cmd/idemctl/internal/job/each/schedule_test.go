package each

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

func TestJobsFlag(t *testing.T) {
	const rejected = 0
	for text, want := range map[string]int{
		"3": 3, "+2": 2, "50%": 3, "200%": 12, "1%": 1, "33.4%": 3, "999999%": maxJobs,
		"0": rejected, "0%": rejected, "-1": rejected, "-50%": rejected, "%": rejected, "NaN%": rejected, "1.5": rejected, "4097": rejected,
	} {
		var f eachFlags
		err := jobsFlag{app.NewCountFlag("jobs", &f.jobs, 1), 6}.Set(text)
		if err != nil || f.validateSchedule() != nil {
			f.jobs = rejected
		}
		require.Equal(t, want, f.jobs, text)
	}
}

func TestSecondsFlag(t *testing.T) {
	var d time.Duration
	flag := secondsFlag{app.NewDurationFlag(&d, 0)}
	for text, want := range map[string]time.Duration{"0.5": time.Second / 2, ".5": time.Second / 2, "2": 2 * time.Second, "0": 0, "1m": time.Minute} {
		require.NoError(t, flag.Set(text))
		require.Equal(t, want, d, text)
	}
	for _, text := range []string{"", "-1", "inf", "1.2.3"} {
		require.Error(t, flag.Set(text), text)
	}
}
