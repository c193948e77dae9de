package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// identity is a certificate for 127.0.0.1 and its key.
type identity struct {
	cert              *x509.Certificate
	key               *ecdsa.PrivateKey
	certFile, keyFile string
	bundle            string // the contents of both files
}

// issue returns an identity that ca has signed, or a new CA if ca is nil.
func issue(t *testing.T, ca *identity, name string) *identity {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	id := &identity{key: key, cert: &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: ca == nil, BasicConstraintsValid: true,
	}}
	if ca == nil {
		ca = id
	}
	certDER, err := x509.CreateCertificate(rand.Reader, id.cert, ca.cert, key.Public(), ca.key)
	require.NoError(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	dir := needs.SocketDir(t)
	id.certFile, id.keyFile = writeFile(t, dir, "cert", certPEM), writeFile(t, dir, "key", keyPEM)
	id.bundle = string(certPEM) + string(keyPEM)
	return id
}

func (id *identity) parameters() string { return "&cert=" + id.certFile + "&key=" + id.keyFile }

// securedRedis runs a server or Sentinel that requires a password and a client certificate from ca. It returns the port.
func securedRedis(t *testing.T, ca *identity, config string, args ...string) string {
	t.Helper()
	node, port := issue(t, ca, "node"), needs.Port(t)
	redisWith(t, needs.SocketDir(t), fmt.Sprintf("%stls-port %s\ntls-replication yes\ntls-ca-cert-file %s\ntls-cert-file %s\ntls-key-file %s\n%s",
		protected, port, ca.certFile, node.certFile, node.keyFile, config), args...)
	return port
}

func monitor(port string) string {
	return "sentinel monitor jobs 127.0.0.1 " + port + " 1\nsentinel auth-pass jobs " + password
}

func TestRedisClientCertificate(t *testing.T) {
	ca := issue(t, nil, "ca")
	client, primary := issue(t, ca, "client"), securedRedis(t, ca, "")
	sentinel := securedRedis(t, ca, monitor(primary), "--sentinel")
	fromWindows := writeFile(t, t.TempDir(), "bundle", []byte("\uFEFF"+strings.ReplaceAll(client.bundle, "\n", "\r\n")))
	for name, rest := range map[string]string{
		"direct":   primary + "?db=1" + client.parameters(),
		"sentinel": sentinel + "?master_set=jobs" + client.parameters(),
		"bundle":   primary + "?cert=" + fromWindows,
	} {
		t.Run(name, func(t *testing.T) {
			db := "rediss://default:" + password + "@127.0.0.1:" + rest + "&prefix=" + name
			assert.Contains(t, run(t, 1, db, "ls"), "cacert=FILE")
			assert.Contains(t, run(t, 1, db+"&cacert="+issue(t, nil, "other").certFile, "ls"), "cacert=FILE")
			db += "&cacert=" + ca.certFile
			runsOnce(t, db)

			stalls := []string{"run", "--key", "stalls", "--timeout", "10ms", "--", "sleep", "600"}
			run(t, 124, db, stalls...)
			printed := regexp.MustCompile(`--db '(.*?)'`).FindStringSubmatch(run(t, 76, db, stalls...))
			require.NotNil(t, printed)
			assert.Contains(t, run(t, 1, printed[1], "ls"), "REDISCLI_AUTH")
			t.Setenv("REDISCLI_AUTH", password)
			run(t, 0, printed[1], "resolve", "run/stalls", "--retry", "--reason", "checked")
		})
	}
}

func TestRedisRejectsClientCertificate(t *testing.T) {
	needs.Time(t)
	ca, stranger := issue(t, nil, "ca"), issue(t, issue(t, nil, "other"), "client")
	for _, version := range []string{"TLSv1.2", "TLSv1.3"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			db := "rediss://:" + password + "@127.0.0.1:" + securedRedis(t, ca, "tls-protocols "+version) + "?cacert=" + ca.certFile
			assert.Contains(t, run(t, 1, db, "ls"), "requires a client certificate")
			assert.Contains(t, run(t, 1, db+stranger.parameters(), "ls"), "the server trusts its CA")
		})
	}
}

func TestRedisCertificateMistakes(t *testing.T) {
	one, other := issue(t, nil, "one"), issue(t, nil, "other")
	for query, want := range map[string]string{
		"cacert=" + one.keyFile:                           "no certificate",
		"cacert=" + one.certFile + ".missing":             "no such file",
		"cert=" + writeFile(t, t.TempDir(), "empty", nil): "not a PEM file",
		"cert=" + one.certFile:                            "its private key",
		"key=" + one.keyFile:                              "add cert=FILE",
		"cert=" + one.certFile + "&key=" + other.keyFile:  "does not match",
	} {
		_, err := redisOptions(url.URL{Scheme: "rediss", Host: "node", RawQuery: query})
		assert.ErrorContains(t, err, want, query)
		_, err = redisOptions(url.URL{Scheme: "redis", Host: "node", RawQuery: query})
		assert.ErrorContains(t, err, "rediss://", query)
	}
}

func TestSentinelCredentials(t *testing.T) {
	primary := needs.Port(t)
	redisWith(t, needs.SocketDir(t), protected+"user app on ~* &* +@all >"+password+"\nport "+primary)
	sentinel := func(auth string) string {
		port := needs.Port(t)
		redisWith(t, needs.SocketDir(t), auth+"port "+port+"\n"+monitor(primary), "--sentinel")
		return "127.0.0.1:" + port + "?master_set=jobs"
	}
	for name, rest := range map[string]string{
		"open":      sentinel(""),
		"resp2":     sentinel("") + "&protocol=2",
		"protected": sentinel(protected),
		"second":    sentinel("user default on ~* &* +@all >another >" + password + "\n"),
	} {
		for _, user := range []string{"", "default", "app"} {
			t.Run(name+"/"+user, func(t *testing.T) {
				store := "@" + rest + "&prefix=" + name + user
				runsOnce(t, "redis://"+user+":"+password+store)
				t.Setenv("REDISCLI_AUTH", password)
				run(t, 0, "redis://"+user+":"+store, "get", "run/job")
			})
		}
	}
	t.Setenv("REDISCLI_AUTH", password)
	assert.Contains(t, run(t, 1, "redis://app:@"+sentinel("requirepass another\n"), "ls"), "default user of the Sentinels")
	assert.Contains(t, run(t, 1, "redis://app@127.0.0.1:"+primary, "ls"), "USER:@HOST")
}
