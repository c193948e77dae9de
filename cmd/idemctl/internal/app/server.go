package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/capability"
)

// clusterProgram is the build of idemctl that includes the database drivers.
const clusterProgram = "idemctl-cluster"

// ErrNoStore is returned by Open, and by a Connector, if there is no store and none may be created.
var ErrNoStore = errors.New("the server has no such store yet: run, each, proxy and import create it")

// Server is a store in PostgreSQL or Redis.
type Server interface {
	idem.Store
	idem.Liveness
	idem.Clock
	idem.LeaseJudge
	idem.SecretKeeper
	idem.VersionSkipper
	capability.Warner
	Close() error
}

// ServerConfig specifies how a command opens a Server.
type ServerConfig struct {
	Create bool   // create the store if it is missing
	Job    bool   // reject a replica: a job must not be skipped because of a stale record
	Secret []byte // of a new store; nil for a random one
	Cache  bool   // replay results from memory
}

// Connector opens the store at a URL. The caller closes the store, then calls disconnect.
type Connector func(ctx context.Context, u *url.URL, c ServerConfig, log *slog.Logger) (s Server, disconnect func(), err error)

// namedDB may contain a password: print DBPath instead.
func (a *App) namedDB() string {
	if a.Flags.DB != "" {
		return a.Flags.DB
	}
	return a.Getenv("IDEM_DB")
}

// OnServer reports whether --db or IDEM_DB names a database server instead of a file.
func (a *App) OnServer() bool {
	if a.addr() != "" || !isConnectionString(a.namedDB()) {
		return false
	}
	_, err := os.Lstat(a.namedDB()) // an existing store keeps working, whatever its name
	return err != nil || a.Connect != nil
}

// serverURL returns the URL of the store. code is the exit code of a build without drivers.
func (a *App) serverURL(code int) (*url.URL, error) {
	if a.Connect == nil {
		return nil, Fail(code, "go install -C cmd/idemctl/"+clusterProgram+" in a clone of idem; see docs/cluster.md",
			"--db and IDEM_DB expect a file, not a URL: use %s for PostgreSQL and Redis", clusterProgram)
	}
	u, err := parseServerURL(a.namedDB())
	if err != nil {
		return nil, Usage("%w", err)
	}
	return u, nil
}

// serverName is serverURL for output.
func (a *App) serverName(code int) (string, error) {
	u, err := a.serverURL(code)
	if err != nil {
		return "", err
	}
	return publicURL(*u), nil
}

// openServer connects once; later calls return the same store. Close disconnects.
func (a *App) openServer(ctx context.Context, c ServerConfig) (*serverStore, error) {
	if a.server != nil {
		return a.server, nil
	}
	u, err := a.serverURL(ExitFailure)
	if err != nil {
		return nil, err
	}
	name, level := publicURL(*u), slog.LevelWarn
	if a.Flags.Quiet {
		level = slog.LevelError
	}
	s, disconnect, err := a.Connect(ctx, u, c, slog.New(slog.NewTextHandler(a.Err, &slog.HandlerOptions{Level: level})))
	if errors.Is(err, os.ErrNotExist) { // a missing socket or certificate must not pass for a missing store
		err = errors.New(err.Error())
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	a.server = &serverStore{Server: s, name: name, disconnect: sync.OnceFunc(func() {
		_ = s.Close() // every write is already acknowledged
		disconnect()
	})}
	return a.server, nil
}
