package tests

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// BenchmarkSQLite alternates DoTx with the same transaction and a hand-written marker, and reports their ratio of throughput.
func BenchmarkSQLite(b *testing.B) {
	d, plain, g := newDatabase(b, "sqlite"), newDatabase(b, "sqlite"), host(b)
	plain.exec("CREATE TABLE markers (id TEXT PRIMARY KEY, result TEXT) WITHOUT ROWID")
	mark, err := plain.PrepareContext(b.Context(), "INSERT INTO markers VALUES (?, ?)")
	require.NoError(b, err)
	defer func() { require.NoError(b, mark.Close()) }()
	var guarded, byHand time.Duration
	for b.Loop() {
		id, began := rand.Text(), time.Now()
		d.place(g, id, false)
		guarded += time.Since(began)

		began = time.Now()
		tx, err := plain.BeginTx(b.Context(), nil)
		require.NoError(b, err)
		receipt, err := insert(id)(b.Context(), tx)
		require.NoError(b, err)
		_, err = tx.StmtContext(b.Context(), mark).ExecContext(b.Context(), id, receipt)
		require.NoError(b, err)
		require.NoError(b, tx.Commit())
		byHand += time.Since(began)
	}
	b.ReportMetric(float64(b.N)/guarded.Seconds(), "idemsql/s")
	b.ReportMetric(float64(b.N)/byHand.Seconds(), "hand-written/s")
	b.ReportMetric(byHand.Seconds()/guarded.Seconds(), "ratio")
}
