package report

import (
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/human"
)

// diagnoseClock compares store time with the system clock.
func diagnoseClock(a *app.App, f *findings, s *statistics) {
	by, direction := s.info.Ahead, " ahead of"
	if s.info.Behind > 0 {
		by, direction = s.info.Behind, " behind"
	}
	if by > time.Minute {
		f.add(severityWarning, "clock", "The store's time is "+human.Age(by)+direction+" the clock", advice{
			why:      "The clock was stepped or is wrong, or a downtime did not count. Retention counts elapsed time, but the dates of earlier records may be off by that amount.",
			fix:      "Synchronize the clock. If the difference remains, stop the service and reset the store's time.",
			commands: []string{"timedatectl status", a.Hint("reset-clock")},
		})
	}
}
