package upgrade_test

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// An event that is sent again after an upgrade must keep its key, or its receiver handles it twice.
func TestPublisherKeepsItsKeys(t *testing.T) {
	t.Parallel()
	for _, release := range stored.ReleasesSince(t, root, "1f96ab48") {
		t.Run(release, func(t *testing.T) {
			publisherKeys().Verify(t, nil, "testdata/"+release+"/publisher.json")
		})
	}
}
