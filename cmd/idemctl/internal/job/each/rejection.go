package each

import "context"

// reject renews the whole scope of a call that err keeps from getting through its list, and returns
// err. A job may be rejected every night for longer than its retention, and would otherwise run all
// its items again once it was repaired.
//
// It works before and after the store is opened, and creates none. A call that would not have
// renewed its items, such as a dry run, renews nothing.
func (v *invocation) reject(ctx context.Context, err error) error {
	switch {
	case !v.flags.keepsListed():
	case v.ledger == nil:
		v.report.warnNotRenewed(keepUnlisted(ctx, v.app, &v.flags))
	default:
		v.ledger.KeepScope()
		v.report.warnNotRenewed(v.listed.MarkListed())
	}
	return err
}
