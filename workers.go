package idem

import (
	"context"

	"github.com/idembolt/idem/internal/survivors"
)

// checkSurvivors returns an error while a process of rec's interrupted command is running on this machine.
func checkSurvivors(ctx context.Context, rec *Record) error {
	_, settled := rec.Settled()
	return survivors.Check(ctx, survivors.Record{
		BuiltinKind: rec.BuiltinKind(), Owner: rec.Owner, Key: rec.Key.String(), Finished: !rec.unfinished(), Settled: settled, Resume: rec.Resume,
	})
}
