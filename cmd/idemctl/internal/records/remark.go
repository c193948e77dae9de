package records

import "github.com/idembolt/idem/internal/stores/capability"

// Remark is the subject of a note or a warning in idem.BoltInfo.
type Remark int

// The subjects.
const (
	RemarkOther     Remark = iota
	RemarkMigration        // the records are incomplete, because the keys are moving or have moved
	RemarkUnfit            // no work can run on the server
)

// Classify returns the subject of a note or a warning. The admin API carries only the sentence.
func Classify(sentence string) Remark {
	switch sentence {
	case capability.Copying, capability.MovedAway:
		return RemarkMigration
	case capability.Unfit:
		return RemarkUnfit
	}
	return RemarkOther
}
