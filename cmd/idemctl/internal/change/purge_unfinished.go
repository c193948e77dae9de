package change

import (
	"slices"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
)

func (p *purgePlan) addUnfinished(e *records.Entry) {
	p.Unfinished++
	if !slices.Contains(p.unfinishedStates, e.State) {
		p.unfinishedStates = append(p.unfinishedStates, e.State)
		slices.Sort(p.unfinishedStates)
	}
}

// noteUnfinished reports the records that are spared as removal.Unfinished.
func (c *purgeCommand) noteUnfinished(plan *purgePlan) {
	if plan.Unfinished == 0 {
		return
	}
	review := c.filter
	review.States = plan.unfinishedStates
	c.Note("%s interrupted or unfinished and skipped.\n"+
		"To delete such a key, name it or its state; a retry can then repeat its work.\n"+
		"To review: %s",
		app.WereAre(int64(plan.Unfinished), "key"), c.Hint("ls "+review.String()))
}
