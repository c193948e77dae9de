package admin

// States that no store has, beside those of idem.State.
const (
	StateExpired = "expired" // its time is over, it answers nothing any more
	StateDamaged = "damaged" // it cannot be read
	// StateRetryable is that of an interrupted attempt, and of a lost lock, that the next call deals with by itself.
	// What is interrupted needs a person.
	StateRetryable = "retryable"
)
