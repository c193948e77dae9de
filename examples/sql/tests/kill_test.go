package tests

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/idemsql"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/testkit/torture"
)

const victimVariable = "IDEM_SQL_VICTIM"

// victimJob makes a process place an order, and kill itself Delay after it reaches the step that begins with At.
// With a Socket, the process serves orders there instead.
type victimJob struct {
	Driver, Address, File, ID, At string
	Delay                         time.Duration
	Socket                        string
}

func victim(encoded string) {
	check := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	var job victimJob
	check(json.Unmarshal([]byte(encoded), &job))
	self, err := os.FindProcess(os.Getpid())
	check(err)
	at := func(step string) error {
		if !strings.HasPrefix(step, job.At) {
			return nil
		}
		fmt.Println("reached")
		time.AfterFunc(job.Delay, func() { check(self.Kill()) })
		if job.Delay == 0 {
			time.Sleep(time.Minute)
		}
		return nil
	}
	g, err := idem.Open(job.File)
	check(err)
	plain, err := sql.Open(job.Driver, job.Address)
	check(err)
	db := sql.OpenDB(hooked{plain.Driver(), job.Address, at})
	if job.Socket != "" {
		log.Fatal(serveOrders(job, g, db, at))
	}
	_, err = idemsql.DoTx(context.Background(), g, db, keyOf(job.ID), order{Amount: 5}, insert(job.ID))
	check(err)
	check(at("returned"))
	time.Sleep(time.Minute)
	log.Fatal("the process was not killed")
}

// kill returns when the job's process has been killed. It calls reached when the process has reached its step, or is listening.
func kill(t *testing.T, job victimJob, reached func()) {
	encoded, err := json.Marshal(job)
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	cmd.Env = append(os.Environ(), victimVariable+"="+string(encoded))
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	_, readErr := stdout.Read(make([]byte, 64))
	if readErr == nil {
		reached()
	}
	require.Error(t, cmd.Wait())
	require.Empty(t, stderr.String())
	require.NoError(t, readErr)
}

func TestTortureKillAtEveryStep(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		others, orders := []*idem.Guard{host(t), host(t)}, 0
		torture.Rounds(t, torture.Size(3, 1), func(t *testing.T, random *rand.Rand) {
			file := filepath.Join(t.TempDir(), "idem.db")
			for _, step := range []struct {
				at        string
				delay     time.Duration
				committed bool
			}{
				{at: "begin"}, {at: "INSERT INTO idem_markers"}, {at: "INSERT INTO orders"}, {at: "UPDATE idem_markers"}, {at: "commit"},
				{at: "commit", delay: time.Duration(1 + random.IntN(2e6))}, // during the commit
				{at: "committed", committed: true}, {at: "returned", committed: true},
				{at: "returned", delay: time.Duration(1 + random.IntN(20e6)), committed: true}, // while the guard syncs
			} {
				for _, racing := range []bool{false, true} {
					orders++
					id := fmt.Sprint("o", orders)
					var calls sync.WaitGroup
					receipts := make(chan string, 8)
					duplicates := func(guards ...*idem.Guard) {
						for _, g := range guards {
							calls.Go(func() {
								res, err := d.do(g, id, insert(id))
								assert.NoError(t, err, step)
								assert.True(t, res.Replayed || !step.committed, step)
								receipts <- res.Value
							})
						}
					}
					kill(t, victimJob{d.driver, d.address, file, id, step.at, step.delay, ""}, func() {
						if racing {
							duplicates(others...)
						}
					})
					g := hostAt(t, file)
					rec, err := g.Store().Get(t.Context(), keyOf(id))
					require.NoError(t, err)
					require.False(t, rec.Unresolved(), step)
					state := shown.NewJudge(g.Store()).Look(t.Context(), rec, nil).State
					require.Contains(t, []string{admin.StateRetryable, idem.Completed.String()}, state, step)
					duplicates(g, g)
					calls.Wait()
					duplicates(g, others[0], others[1])
					calls.Wait()
					close(receipts)
					require.Equal(t, 1, d.count("orders WHERE id = '"+id+"'"), step)
					for receipt := range receipts {
						require.Equal(t, 1, d.count("orders WHERE id = '"+id+"' AND receipt = '"+receipt+"'"), step)
					}
					require.NoError(t, g.Close())
				}
			}
			for rec, err := range hostAt(t, file).Store().Scan(t.Context(), idem.Query{}) {
				require.NoError(t, err)
				require.Equal(t, idem.Completed, rec.State)
			}
		})
	})
}
