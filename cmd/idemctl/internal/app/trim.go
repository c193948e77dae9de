package app

import "context"

// Trim shrinks a file of that size if it is mostly free, in turns with other processes. A service
// leaves that to its janitor.
func Trim(ctx context.Context, store TurnTaker, size int64) error {
	return store.Turns(ctx, func(s Store) (bool, error) {
		db, isFile := engineOf(s)
		if !isFile {
			return false, nil
		}
		moved, more, err := db.Trim(ctx, HoldTime)
		size -= moved // others may keep filling the gaps
		return more && size > 0, err
	})
}
