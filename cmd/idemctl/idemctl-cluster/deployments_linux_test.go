package main

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func writeFile(t *testing.T, dir, name string, content []byte) string {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	return filepath.Join(dir, name)
}

const protected = "requirepass " + password + "\n"

func runsOnce(t *testing.T, db string) {
	t.Helper()
	job := []string{"run", "-q", "--key", "job", "--", "sh", "-c", "echo $$"}
	assert.Equal(t, run(t, 0, db, job...), run(t, 0, db, job...))
	assert.Contains(t, run(t, 0, db, "ls"), "job")
}

// writeCertificate writes "key" and "cert", which is self-signed for 127.0.0.1. It returns the path of the latter.
func writeCertificate(t *testing.T, dir string) string {
	t.Helper()
	web := httptest.NewTLSServer(nil)
	web.Close()
	key, err := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	writeFile(t, dir, "key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	return writeFile(t, dir, "cert", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}))
}

func TestPostgresTLS(t *testing.T) {
	dir, port := needs.SocketDir(t), needs.Port(t)
	certificate := writeCertificate(t, dir)
	access := writeFile(t, dir, "hba", []byte("hostssl all all 127.0.0.1/32 password\n"))
	postgresWith(t, dir, "port="+port, "listen_addresses=127.0.0.1", "hba_file="+access,
		"ssl=on", "ssl_cert_file=../cert", "ssl_key_file=../key")

	db := fmt.Sprintf("postgres://idem:%s@127.0.0.1:%s/postgres?sslmode=", password, port)
	assert.Contains(t, run(t, 1, db+"disable", "ls"), "no encryption")
	assert.Contains(t, run(t, 1, db+"verify-full", "ls"), "certificate")
	runsOnce(t, db+"verify-full&sslrootcert="+certificate)
}

func TestRedisTLS(t *testing.T) {
	dir, port := needs.SocketDir(t), needs.Port(t)
	certificate := writeCertificate(t, dir)
	redisWith(t, dir, fmt.Sprintf("%sport 0\ntls-port %s\ntls-cert-file cert\ntls-key-file key\ntls-auth-clients no", protected, port))

	db := fmt.Sprintf("rediss://:%s@127.0.0.1:%s", password, port)
	assert.Contains(t, run(t, 1, db, "ls"), "certificate")
	runsOnce(t, db+"?skip_verify=true&prefix=unverified")
	t.Setenv("SSL_CERT_FILE", certificate)
	runsOnce(t, db)
}

func TestRedisSentinel(t *testing.T) {
	primary := needs.Port(t)
	redisWith(t, needs.SocketDir(t), fmt.Sprintf("%sport %s", protected, primary))
	for name, auth := range map[string]string{"open": "", "protected": protected} {
		t.Run(name, func(t *testing.T) {
			port := needs.Port(t)
			redisWith(t, needs.SocketDir(t), fmt.Sprintf("%sport %s\nsentinel monitor jobs 127.0.0.1 %s 1\nsentinel auth-pass jobs %s", auth, port, primary, password),
				"--sentinel")
			runsOnce(t, fmt.Sprintf("redis://:%s@127.0.0.1:%s?master_set=jobs&prefix=%s", password, port, name))
			if auth != "" {
				testSentinelURLs(t, "127.0.0.1:"+port, "127.0.0.1:"+primary)
			}
		})
	}
}

func testSentinelURLs(t *testing.T, sentinel, primary string) {
	down := "127.0.0.1:" + needs.Port(t)
	job := func(code int, rest string) string {
		return run(t, code, "redis://:"+password+"@"+rest, "run", "--key", "k", "--", "true")
	}
	for _, hosts := range []string{down + "," + sentinel + "?", down + "?addr=" + down + "," + sentinel + "&", down + "?addr=" + down + "&addr=" + sentinel + "&"} {
		assert.NotContains(t, job(0, hosts+"master_set=jobs&replicas=0"), "failover")
	}
	assert.Contains(t, job(0, sentinel+"?master_set=jobs"), "add replicas=N")
	for _, mistaken := range []string{sentinel, primary + "?master_set=jobs"} {
		out := job(125, mistaken)
		assert.Contains(t, out, "needs master_set")
		assert.NotContains(t, out, "args")
	}
}

func TestRedisCluster(t *testing.T) {
	dir, port, bus := needs.SocketDir(t), needs.Port(t), needs.Port(t)
	node := redisWith(t, dir, fmt.Sprintf("%sport %s\ncluster-enabled yes\ncluster-port %s\ncluster-announce-ip 127.0.0.1", protected, port, bus))
	out, err := dbserver.RedisProgram("cli", "-e", "-p", port, "-a", password, "CLUSTER", "ADDSLOTSRANGE", "0", "16383").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Eventually(t, func() bool { return strings.Contains(node.Log(), "Cluster state changed: ok") }, time.Minute, 10*time.Millisecond)
	runsOnce(t, fmt.Sprintf("redis://:%s@127.0.0.1:%s", password, port))
}

func TestLongSessionWaitsForServer(t *testing.T) {
	needs.Time(t)
	port := needs.Port(t)
	redisWith(t, needs.SocketDir(t), "port "+port)
	out, err := dbserver.RedisProgram("cli", "-e", "-p", port, "CLIENT", "PAUSE", "7000", "WRITE").CombinedOutput()
	require.NoError(t, err, "%s", out)
	runsOnce(t, "redis://127.0.0.1:"+port+"?session_timeout=2m")
}
