package shown

import "github.com/idembolt/idem"

// Source tells admin.NewJudge that every record to be judged was just read from Store. Only then does a changed or missing
// record prove that its attempt has ended: a program may also pass a record that it has kept, or read from another store.
type Source struct{ idem.Store }
