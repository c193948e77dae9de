package idemconnect_test

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/stored"
)

func TestReleasedRecordsOfConnectV1Replay(t *testing.T) {
	const dir = "testdata/upgrade/e90f74e8/"
	upgradeCases().Verify(t, stored.Open(t, stored.Unpack(t, dir+"closed.db")), dir+"answers.json")
}
