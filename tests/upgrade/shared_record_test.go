//go:build record

package upgrade_test

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// The script "record" runs these steps in the tree of a release that has OpenShared.

func TestRecordShared(t *testing.T) {
	stored.Create(t, release.db)
	stored.Shared().Write(t, openShared(t, release.db))
	die(t)
}

func TestRecordSharedAnswers(t *testing.T) {
	stored.Shared().Record(t, openShared(t, release.db), "shared.json")
}
