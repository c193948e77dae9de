package corruption_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/protocol"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/migrate"
)

// repair rewrites the corrupt parts, which Compact does even where it cannot shorten the file.
func repair(ctx context.Context, s *idem.BoltStore) error {
	if _, err := s.Compact(ctx, nil); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

// TestTortureRepair checks that a repair turns no error into a wrong answer, leaves a sound file, and loses nothing that salvage saves.
func TestTortureRepair(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	sweep(t, checkRepair)
}

func checkRepair(t *testing.T, m image, l layout, d corruption, path string) {
	repairable := slices.Contains([]string{"idem.records", "idem.expiry", "idem.runs", "idem.filters", "idem.notes", "idem.census", "idem.history", "idem.meta", "idem.tables"}, d.in.bucket)
	repairable = repairable && !l.listsBuckets(d.offset)
	original := image{file: readFile(t, path)}
	if m.journal != nil {
		original.journal = readFile(t, path+".journal")
	}
	var failed []idem.Key
	s, err := idem.OpenBoltStore(t.Context(), path, d.config(t))
	opened := err == nil
	if opened {
		defer func() { _ = s.Close() }() // a corrupt store may fail to write
		err = repair(t.Context(), s)
		failed = m.failedKeys(t, s)
	}
	if requireDetected(t, "repair", err); repairable {
		require.NoError(t, err)
	}
	if errors.Is(err, idem.ErrCorrupt) {
		require.ErrorContains(t, err, "idemctl salvage", "the error names no next step")
	}
	if err == nil {
		report, err := s.Check(t.Context())
		require.NoError(t, err)
		if d.in.bucket != "outbox" { // its values have checksums, but are not rewritten
			require.Empty(t, report.Findings, "after the repair")
		}
		if len(failed) == 0 && report.Problems == 0 {
			return // salvage cannot do better
		}
	}
	if !opened && bytes.Equal(original.file, readFile(t, path)) {
		return
	}

	if opened {
		_ = s.Close() // as above
	}
	if err != nil {
		failed = nil // a failed repair promises nothing about them
	}
	m.requireNoWorseThanSalvage(t, original.write(t, path+".original"), path, failed)
}

// listsBuckets reports whether the page at an offset lists buckets or tables.
func (l layout) listsBuckets(offset int) bool {
	return slices.ContainsFunc(l, func(r region) bool { return r.what == "bucket header" && r.from/pageSize == offset/pageSize })
}

// requireNoWorseThanSalvage compares a repaired store, in which the given keys fail, with a salvage of the original.
func (m image) requireNoWorseThanSalvage(t *testing.T, original, path string, failed []idem.Key) {
	t.Helper()
	before, report := salvage(t, original)
	rejected := m.failedKeys(t, before)
	require.Empty(t, without(failed, rejected), "the repair loses keys that salvage saves")
	after, again := salvage(t, path)
	require.Empty(t, without(m.failedKeys(t, after), rejected), "salvage saves less after the repair: %q", again.Problems)
	require.GreaterOrEqual(t, m.intactEvents(t, after), m.intactEvents(t, before))
	require.Empty(t, without(m.afterAccepting(t, before, report), m.afterAccepting(t, after, again)), "fewer records survive the loss")
}

// without replaces require.Subset, which takes quadratic time.
func without(keys, others []idem.Key) []idem.Key {
	omit := make(map[idem.Key]bool, len(others))
	for _, k := range others {
		omit[k] = true
	}
	return slices.DeleteFunc(slices.Clone(keys), func(k idem.Key) bool { return omit[k] })
}

// afterAccepting accepts the loss of a salvaged store, and returns the keys that then have their last record.
func (c *contents) afterAccepting(t *testing.T, s *idem.BoltStore, report recovery.Salvaged) (current []idem.Key) {
	t.Helper()
	if report.Accept != "" {
		accept(t, s, report)
	}
	for k, want := range c.records {
		if got, err := s.Get(t.Context(), k); err == nil && got.Version == want.Version {
			current = append(current, k)
		}
	}
	return current
}

func TestLostKeysFailClosed(t *testing.T) {
	t.Parallel()
	ctx, lost := t.Context(), key(50)
	_, m := usedStore(t)
	at := bytes.Index(m.file, append([]byte(lost.String()), 1, 2))
	path := corruption{offset: at - at%pageSize}.apply(m).write(t, filepath.Join(t.TempDir(), "store"))
	s, err := idem.OpenBoltStore(ctx, path, config())
	require.NoError(t, err)
	require.NoError(t, repair(ctx, s))
	require.NoError(t, s.Close())

	var sharedLog bytes.Buffer
	shared, err := idem.OpenShared(path, idem.WithLogger(slog.NewTextHandler(&sharedLog, nil)))
	require.NoError(t, err)
	require.NoError(t, shared.Close())
	require.Equal(t, 1, bytes.Count(sharedLog.Bytes(), []byte("records were lost")))

	var log bytes.Buffer
	g, err := idem.Open(path, idem.WithLogger(slog.NewTextHandler(&log, nil)))
	require.NoError(t, err)
	s, err = g.BoltStore()
	require.NoError(t, err)
	runs := 0
	_, err = idem.Do(ctx, g, lost, 1, func(context.Context, *idem.Attempt) (int, error) { runs++; return 0, nil })
	require.ErrorIs(t, err, idem.ErrCorrupt)
	require.False(t, protocol.MayFailOpen(err))
	_, err = idem.DoTx(ctx, g, lost, 1, func(context.Context, *idem.Tx) (int, error) { runs++; return 0, nil })
	require.ErrorIs(t, err, idem.ErrCorrupt)
	require.Zero(t, runs)

	require.NoError(t, s.Update(ctx, func(tx *idem.Tx) (err error) { // a migration rejects users' buckets
		for _, name := range []string{userBucket, "outbox"} {
			for p, failed := range tx.Bucket(name).Range(nil, nil) {
				err = errors.Join(err, failed, tx.Bucket(name).Delete(p.Key))
			}
		}
		return err
	}))
	to, err := idem.OpenBoltStore(ctx, path+".new", idem.BoltConfig{Secret: s.Secret()})
	require.NoError(t, err)
	move, err := migrate.Move(ctx, s, to)
	require.NoError(t, err)
	require.NoError(t, move.Switch(ctx))
	require.ErrorIs(t, move.Copy(ctx, func(_, _ int64) {}), idem.ErrCorrupt)
	_, err = move.Create(ctx, record(s, lost, 1))
	require.ErrorIs(t, err, idem.ErrCorrupt)

	info, err := s.Info(ctx)
	require.NoError(t, err)
	name, err := idem.ParseKey(info.Loss)
	require.NoError(t, err)
	require.NoError(t, s.Discard(ctx, name))
	_, err = move.Create(ctx, record(s, lost, 1))
	require.NoError(t, err)
	require.NoError(t, errors.Join(to.Close(), g.Close()))
	require.Contains(t, log.String(), "purge --damaged "+info.Loss)
}
