package tests

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/stored"
)

func TestReleasedMarkersReplay(t *testing.T) {
	for _, release := range stored.Releases(t, "../../..", stored.FirstRelease, stored.SecondRelease, stored.ThirdRelease) {
		t.Run(release, func(t *testing.T) { replayMarkers(t, "testdata/upgrade/"+release+"/", stored.Cases.Verify) })
	}
}
