package needs

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
)

var givenPorts sync.Map

// Port returns a free loopback port for a server that cannot pick one. The port stays free while the server is down, because the
// system assigns only higher ones.
func Port(t testing.TB) string {
	t.Helper()
	for range 1000 {
		port := fmt.Sprint(10_000 + rand.N(20_000))
		if _, given := givenPorts.LoadOrStore(port, true); given {
			continue
		}
		if l, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil && l.Close() == nil {
			return port
		}
	}
	t.Fatal("no port is free")
	return ""
}
