package expiry

import "time"

// WebhookRetention is the default retention of a webhook's events. Senders redeliver for up to
// 30 days.
const WebhookRetention = 35 * 24 * time.Hour

// Lifetime is how long a new or renewed record is kept. A sliding retention adds a quarter, so that most replays write nothing.
func Lifetime(retention time.Duration, sliding bool) time.Duration {
	if sliding {
		return retention + retention/4
	}
	return retention
}

// Renewal is the rule of a sliding retention. A renewal is due when less than the retention plus a sixteenth remains of a
// record, so that a retention of 30 days covers a month of 31. The record then gets a full Lifetime.
func Renewal(expires, now time.Time, retention time.Duration) (_ time.Time, due bool) {
	if expires.Sub(now) >= retention+retention/16 {
		return expires, false
	}
	return now.Add(Lifetime(retention, true)).Truncate(time.Microsecond), true
}

// JobRetention is how long the key of a job or a tool is kept after the last call that named it,
// unless the user chooses a retention. It covers a yearly job that is a month late.
const JobRetention = 400 * 24 * time.Hour
