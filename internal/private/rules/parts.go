package rules

import "context"

type recordOnlyKey struct{}

// RecordOnly returns a context under which a renewal of a record leaves the expiry of its chunks
// alone. Whoever replays the record must be able to do without them.
func RecordOnly(ctx context.Context) context.Context {
	return context.WithValue(ctx, recordOnlyKey{}, true)
}

// IsRecordOnly reports whether ctx derives from RecordOnly.
func IsRecordOnly(ctx context.Context) bool { return ctx.Value(recordOnlyKey{}) != nil }
