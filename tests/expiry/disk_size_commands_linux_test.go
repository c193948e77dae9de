package expiry_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// Commands write to the tree, which stores a replayed key three times, and whose pages ascending
// keys leave half empty. Each key must still take no more than "Disk size" in docs/edge.md allows.
func TestDiskSizeOfSingleWrites(t *testing.T) {
	if os.Getpagesize() != 4096 {
		t.Skip("the cases are the worst ones for pages of 4 KiB")
	}
	const (
		keys       = 150
		ownerBytes = 110 // the owner and the fingerprint of idemctl run
	)
	for name, c := range map[string]struct{ scope, id, keyFactor, output int }{
		"long keys":            {3, 197, 2, 130},
		"longest keys":         {idem.MaxScopeBytes, idem.MaxIDBytes, 3, 0},
		"two records per page": {3, 8, 2, 280},
	} {
		t.Run(name, func(t *testing.T) {
			path, result := newPath(t), 120+c.output*4/3
			add := func(first int) (used int64) {
				s := open(t, path, idem.Internal.Visitor(idem.BoltConfig{}))
				for i := first; i < first+keys; i++ {
					now := time.Now()
					rec, err := s.Create(t.Context(), idem.Record{
						Key:   idem.Key{Scope: strings.Repeat("s", c.scope), ID: fmt.Sprintf("%0*d", c.id, i)},
						State: idem.Completed, Kind: "run", Owner: strings.Repeat("o", ownerBytes), Value: make([]byte, result),
						CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(day + time.Duration(i)*time.Minute),
					})
					require.NoError(t, err)
					s.RecordEvent(idem.Event{Kind: idem.EventReplayed, Key: rec.Key, Version: rec.Version})
				}
				info, err := s.Info(t.Context())
				require.NoError(t, err)
				require.NoError(t, s.Close())
				return info.UsedBytes
			}
			before := add(0)
			perKey := int(add(keys)-before) / keys
			require.LessOrEqual(t, perKey, 4*(result+c.keyFactor*(c.scope+c.id)+overhead))
		})
	}
}
