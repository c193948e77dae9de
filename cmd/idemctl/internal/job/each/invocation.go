package each

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/schedule"
	"github.com/idembolt/idem/internal/schedule/ledger"
)

// invocation is what the parts of a batch share. The batch fills it before it makes the parts,
// which leave its fields alone.
type invocation struct {
	app    *app.App
	flags  eachFlags
	list   *list
	store  *app.Handle // nil in a dry run before the store exists
	guard  *idem.Guard // likewise
	ledger *ledger.Ledger
	listed *schedule.ListRecord
	report *eachReport

	starting context.Context // ends when no further item may start
	stop     context.CancelCauseFunc
}

func (v *invocation) key(it item) idem.Key { return v.flags.key(it) }

func (v *invocation) predictor() predictor { return predictor{v.guard, &v.flags.Flags} }
