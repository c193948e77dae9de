package records

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleasedRemarks(t *testing.T) {
	for sentence, want := range map[string]Remark{
		"A migration is copying the records to another store. Listing or counting them waits until they are copied": RemarkMigration,
		"A migration has moved this store's keys to another store, or is moving them. Look for them there":          RemarkMigration,
		"The records can be read, but no work can run on this server":                                               RemarkUnfit,
		"A failover can lose acknowledged work":                                                                     RemarkOther,
	} {
		require.Equal(t, want, Classify(sentence), sentence)
	}
}
