package job

import (
	"context"
	"time"

	"github.com/idembolt/idem/internal/private/rules"
)

// RetainByDefault applies the rule for a call without --retention: a key stays for
// rules.JobRetention after the last call that named it. Output that does not fit into the record
// stays for the given time after its command, and no call renews it.
func (f *Flags) RetainByDefault(output time.Duration) {
	f.Retention, f.Sliding, f.outputRetention = rules.JobRetention, true, output
}

// RetainsByDefault reports whether RetainByDefault was called.
func (f *Flags) RetainsByDefault() bool { return f.outputRetention > 0 }

// Renewing returns the context under which the call must renew its records.
func (f *Flags) Renewing(ctx context.Context) context.Context {
	if f.RetainsByDefault() {
		return rules.RecordOnly(ctx)
	}
	return ctx
}
