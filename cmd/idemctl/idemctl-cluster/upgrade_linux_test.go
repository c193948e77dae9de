package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
)

func TestRecordedBatchesResume(t *testing.T) {
	for _, release := range stored.ReleasesSince(t, "../../..", "08be07ad") {
		dir := "testdata/upgrade/" + release + "/"
		t.Run(release+"/postgres", func(t *testing.T) {
			db := restorePostgres(t, stored.Fixture(t, dir+"dump.sql.gz"))
			stored.Batches(testProgram(t), db).Verify(t, nil, dir+"postgres.json")
		})
		t.Run(release+"/redis", func(t *testing.T) {
			db := restoreRedis(t, stored.Fixture(t, dir+"dump.rdb.gz"))
			stored.Batches(testProgram(t), db).Verify(t, nil, dir+"redis.json")
		})
	}
}

// testProgram returns a script that runs the test binary as idemctl-cluster.
func testProgram(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	script := filepath.Join(t.TempDir(), "idemctl-cluster")
	require.NoError(t, os.WriteFile(script, []byte("#!/bin/sh\nIDEM_TEST_MAIN=1 exec '"+self+"' \"$@\"\n"), 0o700))
	return script
}

// restorePostgres returns the URL of a new server that holds a dump.
func restorePostgres(t *testing.T, dump []byte) string {
	t.Helper()
	dir := needs.SocketDir(t)
	postgresWith(t, dir, "port=5432")
	db := "postgres://idem:" + password + "@/postgres?host=" + dir + "&port=5432"
	restore := dbserver.PostgresProgram("psql", "-X", "-v", "ON_ERROR_STOP=1", db)
	restore.Stdin = bytes.NewReader(dump)
	out, err := restore.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return db
}

// restoreRedis is like restorePostgres.
func restoreRedis(t *testing.T, dump []byte) string {
	t.Helper()
	dir, port := needs.SocketDir(t), needs.Port(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "dump.rdb"), dump, 0o600))
	redisWith(t, dir, protected+"appendonly no\nport "+port) // otherwise Redis ignores the dump
	return "redis://:" + password + "@127.0.0.1:" + port + "?accept_crash_loss=true"
}
