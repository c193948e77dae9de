package main

import (
	"net"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestRedisHostsWithoutPorts(t *testing.T) {
	options, err := redisOptions(url.URL{Scheme: "redis", Host: "node1,node2,node3:7000", RawQuery: "addr=[::1]"})
	require.NoError(t, err)
	require.Equal(t, []string{"node1:6379", "node2:6379", "node3:7000", "[::1]:6379"}, options.InitAddress)
}

// The certificate is for 127.0.0.1, and not for localhost.
func TestRedisNodeHasItsOwnCertificate(t *testing.T) {
	dir, port := needs.SocketDir(t), needs.Port(t)
	t.Setenv("SSL_CERT_FILE", writeCertificate(t, dir))
	tls := "tls-replication yes\ntls-cert-file " + dir + "/cert\ntls-ca-cert-file " + dir + "/cert\ntls-key-file " + dir + "/key\ntls-auth-clients no\ntls-port "
	redisWith(t, dir, tls+port)
	sentinel, down := needs.Port(t), needs.Port(t)
	redisWith(t, needs.SocketDir(t), tls+sentinel+"\nsentinel monitor jobs 127.0.0.1 "+port+" 1", "--sentinel")
	runsOnce(t, "rediss://localhost:"+down+",127.0.0.1:"+sentinel+"?master_set=jobs")
	runsOnce(t, "rediss://127.0.0.1:"+down+",localhost:"+sentinel+"?master_set=jobs")
	require.Contains(t, run(t, 1, "rediss://localhost:"+port, "ls"), "certificate")
}

func TestRedisAtMaxClients(t *testing.T) {
	needs.Time(t)
	port := needs.Port(t)
	server := redisWith(t, needs.SocketDir(t), "port "+port)
	only, err := net.Dial("tcp", "127.0.0.1:"+port)
	require.NoError(t, err)
	defer func() { require.NoError(t, only.Close()) }()
	askRedis(t, server, "CONFIG", "SET", "maxclients", "1")
	require.Contains(t, run(t, 1, "redis://127.0.0.1:"+port, "ls"), "maxclients")
}
