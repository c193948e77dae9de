package idemredis_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

func TestReleasedLayoutsReplay(t *testing.T) {
	for _, release := range stored.Releases(t, "..", stored.FirstRelease) {
		t.Run(release, func(t *testing.T) {
			dir := "testdata/upgrade/" + release + "/"
			dump := stored.Fixture(t, dir+"dump.rdb.gz")
			s := newServer(t, "--appendonly", "no") // otherwise Redis ignores the dump
			require.NoError(t, os.WriteFile(filepath.Join(s.Dir, "dump.rdb"), dump, 0o600))
			s.start()
			s.must("CONFIG", "SET", "appendonly", "yes")
			upgradeCases(s.socket()).Verify(t, upgradeGuard(t, s.socket()), dir+"answers.json")
		})
	}
}
