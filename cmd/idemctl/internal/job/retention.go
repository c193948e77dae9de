package job

import (
	"context"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/result"
)

// outputRetention is how long output that does not fit into its record is kept without --retention.
const outputRetention = 30 * 24 * time.Hour

// RetainByDefault applies the rule for a call without --retention: a key stays for
// expiry.JobRetention after the last call that named it. Its large output stays for
// outputRetention after its command or RenewOutput.
func (f *Flags) RetainByDefault() {
	f.Retention, f.Sliding, f.retainsByDefault = expiry.JobRetention, true, true
}

// RetainsByDefault reports whether RetainByDefault was called.
func (f *Flags) RetainsByDefault() bool { return f.retainsByDefault }

// RenewOutput renews the large output of rec, unless the user has chosen a retention.
func (f *Flags) RenewOutput(ctx context.Context, s idem.Store, rec *idem.Record) error {
	if !f.retainsByDefault {
		return nil
	}
	res, ok := result.OfCommand(rec)
	if !ok || res.Stored == nil {
		return nil
	}
	if err := runlog.OutputOf(rec.Key, res.Stored.Version).Renew(ctx, s, res.Stored.Records, outputRetention); err != nil {
		return fmt.Errorf("the output of %s was not renewed, so it may expire early: %w", rec.Key, err)
	}
	return nil
}

// Amend is idem.Internal.Amend for the records of the call. Without --retention, it renews no output.
func (f *Flags) Amend(ctx context.Context, s idem.Store, rec idem.Record, change func(*idem.Record) bool) (idem.Record, error) {
	if f.RetainsByDefault() {
		return idem.Internal.AmendRecordOnly(ctx, s, rec, change)
	}
	return idem.Internal.Amend(ctx, s, rec, change)
}
