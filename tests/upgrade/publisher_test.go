package upgrade_test

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// An event that is sent again after an upgrade must keep its key, or its receiver handles it twice.
func TestPublisherKeepsItsKeys(t *testing.T) {
	t.Parallel()
	const releasesWithoutPublisher = 14
	for _, release := range stored.Releases(t, root)[releasesWithoutPublisher:] {
		t.Run(release, func(t *testing.T) {
			publisherKeys().Verify(t, nil, "testdata/"+release+"/publisher.json")
		})
	}
}
