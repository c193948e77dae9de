package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/idemtest/probe"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestProbe holds the service to all that clients may rely on. It is killed and started again in between.
func TestProbe(t *testing.T) {
	t.Parallel()
	dir, host := needs.SocketDir(t), "127.0.0.1"
	if runtime.GOOS == "linux" {
		host = "127.11.7.1" // where no other test takes the port while the service is away
	}
	s := startService(t, dir, "--listen", host+":0")
	order := fmt.Sprintf(`{"invoice":"invoice-%s","amount":1200,"currency":"EUR"}`, probe.New)
	idemtest.ExerciseHTTP(t, probe.Config{
		Request: probe.Request{
			URL:    s.url + "/charges",
			Header: http.Header{"Authorization": {"Bearer acme-key"}, "Content-Type": {"application/json"}},
			Body:   []byte(order),
		},
		Effects: func(context.Context) (int64, error) {
			charges, err := os.ReadFile(filepath.Join(dir, "charges.jsonl"))
			return int64(bytes.Count(charges, []byte("\n"))), err
		},
		OtherBody:   []byte(strings.ReplaceAll(order, "1200", "1300")),
		OtherTenant: http.Header{"Authorization": {"Bearer globex-key"}},
		Restart: func(context.Context) error {
			s.kill(t)
			s = startService(t, dir, "--listen", strings.TrimPrefix(s.url, "http://"))
			return nil
		},
	})
}
