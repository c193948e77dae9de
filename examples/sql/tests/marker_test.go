package tests

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
)

func mustNotRun(t *testing.T) work {
	return func(context.Context, *sql.Tx) (string, error) {
		t.Error("the function ran")
		return "", nil
	}
}

func TestMissingTable(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		d.exec("DROP TABLE idem_markers")
		g := host(t, everythingUnknown)
		_, err := d.do(g, "k", mustNotRun(t))
		require.ErrorContains(t, err, "idem_markers")
		_, err = open(t, d.driver, d.address).do(g, "k", mustNotRun(t))
		require.ErrorContains(t, err, "call idemsql.CreateTable")

		var starts sync.WaitGroup
		for range 4 {
			db := open(t, d.driver, d.address)
			starts.Go(func() { assert.NoError(t, idemsql.CreateTable(t.Context(), db.DB)) })
		}
		starts.Wait()
		d.place(g, "k", false)
	})
}

func TestUnknownDatabase(t *testing.T) {
	d := newDatabase(t, "sqlite").hooked(func(string) error { return assert.AnError })
	_, err := d.do(host(t), "k", mustNotRun(t))
	require.ErrorContains(t, err, "is not SQLite, MySQL, MariaDB or PostgreSQL")
}

func TestUnsafeMySQLTables(t *testing.T) {
	t.Parallel()
	for _, change := range [][2]string{{"InnoDB", "MyISAM"}, {"VARBINARY(384)", "VARCHAR(384)"}, {"384", "100"}, {" PRIMARY KEY", ""}} {
		d := emptyDatabase(t, "mysql")
		d.exec(strings.Replace(idemsql.MySQLSchema, change[0], change[1], 1))
		require.ErrorContains(t, idemsql.CreateTable(t.Context(), d.DB), "needs the InnoDB engine", change)
		_, err := d.do(host(t), "k", mustNotRun(t))
		require.ErrorContains(t, err, "needs the InnoDB engine", change)
	}
}

// goldenRecord is the marker of order/golden for the input {"amount":5,"try":0} and the result "receipt". Never change it.
const goldenRecord = "010201023db60a1900000000000000000006639dc90b8b890000000000000000cae9a0b3b5e2b106cae9a0b3b5e2b10692aea1b3b5e2b106" +
	"01000466756e6333723a33376263666362613731663433623966666663336332373035666231393233622339366563353632346462336365" +
	"353231000000020106616d6f756e74f00b7236c2d638b9400ebfc1d6140d9b037472792c0a1fce2d79eb284221d981302932ff0922726563" +
	"6569707422"

func TestStoredFormat(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		_, err := d.do(host(t), "golden", func(context.Context, *sql.Tx) (string, error) { return "receipt", nil })
		require.NoError(t, err)
		var key, record []byte
		reader := d
		if d.driver == "pgx" { // unlike those of idemsql, this query needs the default
			reader = open(t, d.driver, d.address+" bytea_output=hex")
		}
		require.NoError(t, reader.QueryRow("SELECT idem_key, record FROM idem_markers").Scan(&key, &record))
		require.Equal(t, "order/golden", string(key))
		mac := hmac.New(sha256.New, []byte("idem marker\x00order/golden"))
		mac.Write([]byte("\x01\x06amount5"))
		require.Contains(t, string(record), "amount"+string(mac.Sum(nil)[:16]))

		golden, err := hex.DecodeString(goldenRecord)
		require.NoError(t, err)
		d.setRecord(golden)
		require.Equal(t, "receipt", d.place(host(t), "golden", true))

		golden[len(golden)-2]++
		d.setRecord(golden)
		_, err = d.do(host(t), "golden", mustNotRun(t))
		require.ErrorIs(t, err, idem.ErrCorrupt)
	})
}

func (d *database) setRecord(record []byte) {
	literal := "x'%x'"
	if d.driver == "pgx" {
		literal = `'\x%x'`
	}
	d.exec("UPDATE idem_markers SET record = " + fmt.Sprintf(literal, record))
}

// purge removes the guard's record, as idemctl purge does.
func (d *database) purge(g *idem.Guard, id string) {
	d.place(g, id, true) // waits for the record
	require.NoError(d.t, g.Forget(d.t.Context(), keyOf(id)))
}

func TestOnlyForgetBypassesTheMarker(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		g := host(t)
		require.NoError(t, idemsql.Forget(t.Context(), g, d.DB, keyOf("k")))
		receipt := d.place(g, "k", false)
		d.purge(g, "k")
		require.Equal(t, receipt, d.place(g, "k", true))
		require.Equal(t, receipt, d.place(g, "k", true, idem.WithForce()))
		for _, option := range []idem.CallOption{idem.WithForce(), idem.WithRerunOnChange()} {
			_, err := idemsql.DoTx(t.Context(), g, d.DB, keyOf("k"), order{Amount: 6}, mustNotRun(t), option, idem.WithKeepFailure())
			require.ErrorIs(t, err, idem.ErrMismatch)
			require.Equal(t, receipt, d.place(g, "k", true))
		}

		d.place(g, "k", true) // waits for the record
		require.NoError(t, idemsql.Forget(t.Context(), g, d.DB, keyOf("k")))
		require.Zero(t, d.count("idem_markers"))
		require.NotEqual(t, receipt, d.place(g, "k", false))
		require.Equal(t, 2, d.count("orders"))
	})
}

func TestForgetLeavesARunningAttempt(t *testing.T) {
	t.Parallel()
	d, g := newDatabase(t, "sqlite"), host(t)
	_, err := idem.Do(t.Context(), g, keyOf("k"), nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
		assert.ErrorIs(t, idemsql.Forget(ctx, g, d.DB, keyOf("k")), idem.ErrInProgress)
		return 0, nil
	})
	require.NoError(t, err)
	require.Zero(t, d.count("idem_markers"))
}

func TestMarkerOutlastsEveryRecord(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		d.place(host(t), "k", false, idem.WithRetention(time.Hour))
		expires := d.number("SELECT expires_at FROM idem_markers")
		require.WithinDuration(t, time.Now().Add(time.Hour), time.Unix(expires, 0), time.Minute)
		for _, retention := range []time.Duration{time.Hour, 100 * time.Hour, 10 * time.Minute} {
			res, err := d.do(host(t), "k", mustNotRun(t), idem.WithRetention(retention))
			require.NoError(t, err)
			require.Equal(t, expires, d.number("SELECT expires_at FROM idem_markers"), retention)
			require.False(t, res.Record.ExpiresAt.After(time.Unix(expires, 0)), retention)
			require.WithinDuration(t, time.Now().Add(min(retention, time.Hour)), res.Record.ExpiresAt, time.Minute)
		}
	})
}

func TestExpiredMarker(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		d.place(host(t), "k", false)
		d.exec("UPDATE idem_markers SET expires_at = 1")
		res, err := d.do(host(t), "k", insert("k"))
		require.NoError(t, err)
		require.False(t, res.Replayed)

		// crashed returns a guard that holds the claim of a crashed attempt, and expires the marker.
		crashed := func(created time.Time) *idem.Guard {
			g := host(t)
			other, err := d.do(g, "other", insert("other"))
			require.NoError(t, err)
			claim := other.Record
			claim.Key, claim.State, claim.CreatedAt, claim.LeaseUntil = keyOf("k"), idem.Processing, created, time.Unix(1, 0)
			_, err = g.Store().Create(t.Context(), claim)
			require.NoError(t, err)
			d.exec("UPDATE idem_markers SET expires_at = 1")
			return g
		}
		// The attempt committed, and then the database's clock jumped ahead.
		g := crashed(res.Record.CreatedAt)
		for range 2 { // from the marker, then from the record
			replay, err := d.do(g, "k", mustNotRun(t))
			require.NoError(t, err)
			require.Equal(t, res.Value, replay.Value)
			require.Equal(t, res.Record.ExpiresAt, replay.Record.ExpiresAt)
		}
		require.Zero(t, d.count("idem_markers WHERE expires_at > 1"))

		// The attempt was replacing an expired marker, and rolled back.
		d.place(crashed(time.Now()), "k", false)
	})
}

func TestJanitorRemovesExpiredMarkers(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		d.SetMaxOpenConns(1)
		rounds := make(chan struct{})
		g := host(t, idem.WithJanitor(idem.JanitorConfig{Interval: 5 * time.Millisecond, OnRound: func(int, error) {
			select {
			case rounds <- struct{}{}:
			default:
			}
		}}))
		d.place(g, "has-record", false)
		d.exec("UPDATE idem_markers SET expires_at = 1")
		d.place(host(t), "not-expired", false)
		var rows []string
		for i := range 600 {
			key := fmt.Sprintf("'order/old-%d'", i)
			if d.driver == "sqlite" {
				key = "CAST(" + key + " AS BLOB)"
			}
			rows = append(rows, fmt.Sprintf("(%s, 't', %d, 'r')", key, 1+i%2))
		}
		d.exec("INSERT INTO idem_markers VALUES " + strings.Join(rows, ", "))
		<-rounds
		<-rounds // this one began after the insert
		require.Equal(t, 2, d.count("idem_markers"))
		d.purge(g, "has-record")
		<-rounds
		<-rounds
		require.Equal(t, 1, d.count("idem_markers"))
		d.place(g, "not-expired", true)
	})
}
