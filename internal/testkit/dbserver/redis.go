package dbserver

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// RedisSocketName is the name of the socket in a Redis server's directory.
const RedisSocketName = "redis.sock"

// RedisDurable is the configuration with which a server syncs each write, as idemredis requires.
const RedisDurable = "appendonly yes\nappendfsync always"

const redisConfig = "redis.conf"

// RedisSocket returns the path of the socket of the server in dir.
func RedisSocket(dir string) string { return filepath.Join(dir, RedisSocketName) }

// InitRedis writes the configuration of a server or Sentinel to dir. The given lines override the defaults, which open no port and
// persist nothing.
func InitRedis(dir string, lines ...string) error {
	if err := RedisProgram("server").Err; err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	config := fmt.Appendf(nil, `dir %q
unixsocket %q
unixsocketperm 600
bind 127.0.0.1
port 0
save ""
repl-diskless-sync-delay 0
%s
`, dir, RedisSocket(dir), strings.Join(lines, "\n"))
	return os.WriteFile(filepath.Join(dir, redisConfig), config, 0o600)
}

// Redis returns the server for a directory from InitRedis. Arguments override the configuration at every start.
func Redis(dir string, args ...string) *Server {
	return &Server{
		Dir:     dir,
		Args:    args,
		command: func() *exec.Cmd { return RedisProgram("server", filepath.Join(dir, redisConfig)) },
		ready:   func() bool { return answersPing(RedisSocket(dir)) },
	}
}

// answersPing reports whether the server has loaded its data. A server that requires a password reveals only that it is listening.
func answersPing(socket string) bool {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	// Any failure leaves the answer empty.
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_, _ = io.WriteString(conn, "PING\r\n")
	answer, _ := bufio.NewReader(conn).ReadString('\n')
	return strings.HasPrefix(answer, "+PONG") || strings.HasPrefix(answer, "-NOAUTH")
}

// RedisProgram returns a command for the "server" or the "cli". In IDEM_SERVERS, it prefers Valkey.
func RedisProgram(kind string, args ...string) *exec.Cmd {
	candidates := []string{"redis-" + kind}
	if dir := os.Getenv("IDEM_SERVERS"); dir != "" {
		candidates = []string{filepath.Join(dir, "valkey-"+kind), filepath.Join(dir, "redis-"+kind)}
	}
	return command("redis-server", candidates, args...)
}
