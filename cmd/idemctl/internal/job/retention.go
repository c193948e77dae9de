package job

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
)

// RetainByDefault applies the rule for a call without --retention: a key stays for
// expiry.JobRetention after the last call that named it. Output that does not fit into the record
// stays for the given time after its command, and no call renews it.
func (f *Flags) RetainByDefault(output time.Duration) {
	f.Retention, f.Sliding, f.outputRetention = expiry.JobRetention, true, output
}

// RetainsByDefault reports whether RetainByDefault was called.
func (f *Flags) RetainsByDefault() bool { return f.outputRetention > 0 }

// Amend is idem.Internal.Amend for the records of the call. Without --retention, it renews no output.
func (f *Flags) Amend(ctx context.Context, s idem.Store, rec idem.Record, change func(*idem.Record) bool) (idem.Record, error) {
	if f.RetainsByDefault() {
		return idem.Internal.AmendRecordOnly(ctx, s, rec, change)
	}
	return idem.Internal.Amend(ctx, s, rec, change)
}
