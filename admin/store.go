package admin

import (
	"context"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/stores/capability"
)

var errUnsupported = refuse(http.StatusNotImplemented, "unsupported", "the store of this service is not a file that it holds: use the database server's tools, or idemctl on a shared file")

// Process names a process.
type Process struct {
	PID     int    `json:"pid"`
	Command string `json:"command"`
}

// about is what there is to know of a store. One without a file tells its time only.
type about struct {
	idem.BoltInfo
	// Owner is under what name the service claims keys, Service who it is.
	Owner   string  `json:"owner"`
	Service Process `json:"service"`
	// Secret keys the fingerprints. It is given to who may use the file anyway.
	Secret []byte `json:"secret,omitempty"`
	// SecretSHA256 identifies the secret without revealing it.
	SecretSHA256 string `json:"secret_sha256,omitempty"`
}

func (h *Handler) info(r *http.Request) (_ any, err error) {
	a := about{Service: Process{os.Getpid(), filepath.Base(os.Args[0])}, BoltInfo: idem.BoltInfo{Now: idem.StoreNow(h.guard.Store()), Warnings: []string{}}}
	if capability.Migrating(h.guard.Store()) {
		a.Codes = map[string]string{}
		// No file is described: clients such as purge would take its version and count for those of all records.
		for _, s := range capability.All[idem.Store](h.guard.Store()) {
			info, err := infoOf(r.Context(), s)
			a.Notes, a.Warnings = append(a.Notes, info.Notes...), append(a.Warnings, info.Warnings...)
			maps.Copy(a.Codes, info.Codes)
			if capability.LeavingPhase(r.Context(), s) == naming.PhaseMoving {
				capability.Note(&a.BoltInfo, naming.CodeMigration, capability.Copying)
			}
			if err != nil {
				capability.Warn(&a.BoltInfo, naming.CodeServer, err.Error())
			}
		}
	} else if a.BoltInfo, err = infoOf(r.Context(), h.guard.Store()); err != nil {
		return nil, err
	}
	if a.ID == "" { // only a file reports its offset
		if o := shown.OffsetOfStore(r.Context(), h.guard.Store()); o.Matters() {
			a.Behind, a.Ahead = max(0, time.Duration(o)), max(0, -time.Duration(o))
		}
	}
	if l, ok := h.guard.Store().(idem.Liveness); ok {
		a.Owner = l.Owner()
	}
	a.SecretSHA256 = h.secretSHA256()
	if k, ok := h.guard.Store().(idem.SecretKeeper); ok && h.config.trusted {
		a.Secret = k.Secret()
	}
	return a, nil
}

// infoOf describes one store, including the warnings of its server.
func infoOf(ctx context.Context, store idem.Store) (info idem.BoltInfo, err error) {
	info = idem.BoltInfo{Now: idem.StoreNow(store), Warnings: []string{}}
	if s, ok := capability.As[capability.Informer](store); ok {
		info, err = s.Info(ctx)
	}
	capability.DescribeServer(ctx, store, &info)
	return info, err
}

// suspect is an idem.Suspect in JSON.
type suspect struct {
	Key        string `json:"key"`
	Mismatches uint64 `json:"mismatches"`
	Distinct   int    `json:"distinct"`
}

// counters are idem.Counters in JSON.
type counters struct {
	idem.Counters
	Suspects []suspect `json:"suspects"`
}

func (h *Handler) counters(*http.Request) (any, error) {
	c := counters{h.guard.Counters(), []suspect{}}
	for _, s := range c.Counters.Suspects {
		c.Suspects = append(c.Suspects, suspect{s.Key.String(), s.Mismatches, s.Distinct})
	}
	return c, nil
}

func (c *counters) counters() (idem.Counters, error) {
	for _, s := range c.Suspects {
		key, err := idem.ParseKey(s.Key)
		if err != nil {
			return idem.Counters{}, err
		}
		c.Counters.Suspects = append(c.Counters.Suspects, idem.Suspect{Key: key, Mismatches: s.Mismatches, Distinct: s.Distinct})
	}
	return c.Counters, nil
}

func (h *Handler) history(r *http.Request) (any, error) {
	s, ok := capability.As[capability.Historian](h.guard.Store())
	if !ok {
		return nil, errUnsupported
	}
	hours, err := s.History(r.Context())
	return append([]idem.HourCounts{}, hours...), err
}

// check reads the whole file, which may take longer than any other call.
func (h *Handler) check(r *http.Request) (any, error) {
	s, ok := capability.As[capability.Checker](h.guard.Store())
	if !ok {
		return nil, errUnsupported
	}
	return s.Check(r.Context())
}

// owner tells whether the owner of a record may still be at work.
func (h *Handler) owner(r *http.Request) (any, error) {
	l, ok := h.guard.Store().(idem.Liveness)
	return struct {
		Alive bool `json:"alive"`
	}{!ok || l.Alive(r.URL.Query().Get("name"))}, nil
}
