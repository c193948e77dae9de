//go:build record

package idemredis_test

import (
	"os"
	"testing"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// tests/upgrade/record runs these steps in the tree of a release.

func TestRecordStore(t *testing.T) {
	upgradeCases(os.Getenv("RECORD_STORE")).Write(t, upgradeGuard(t, os.Getenv("RECORD_STORE")))
}

func TestRecordExpiry(t *testing.T) {
	stored.ExpireSession(t, upgradeConnect(os.Getenv("RECORD_STORE")))
}

func TestRecordAnswers(t *testing.T) {
	upgradeCases(os.Getenv("RECORD_STORE")).Record(t, upgradeGuard(t, os.Getenv("RECORD_STORE")), "answers.json")
}
