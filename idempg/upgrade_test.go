package idempg_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/stored"
)

func TestReleasedSchemasReplay(t *testing.T) {
	for _, release := range stored.Releases(t, "..", stored.FirstRelease) {
		t.Run(release, func(t *testing.T) {
			dir := "testdata/upgrade/" + release + "/"
			dump := stored.Fixture(t, dir+"dump.sql.gz")
			address := dbserver.PostgresAddress(ownServer(t).Dir)
			restore := dbserver.PostgresProgram("psql", "-X", "-v", "ON_ERROR_STOP=1", address)
			restore.Stdin = bytes.NewReader(dump)
			out, err := restore.CombinedOutput()
			require.NoError(t, err, "%s", out)
			upgradeCases(address).Verify(t, upgradeGuard(t, address), dir+"answers.json")
		})
	}
}
