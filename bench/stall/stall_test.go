package stall

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/idembolt/idem"
)

const (
	diskStall    = 40 * time.Second // outlasts the retries of an outcome
	networkStall = 4 * time.Second
)

// medium is a disk or a network.
type medium interface {
	// Stall holds back all operations until resumed is closed.
	Stall(resumed <-chan struct{})
}

// contender is one row of the report.
type contender struct {
	name  string
	store store
	load  load
}

func diskLoad(rate int) load {
	return load{rate: rate, stall: diskStall, deadline: time.Minute}
}

func networkLoad(rate int) load {
	return load{rate: rate, stall: networkStall, deadline: 10 * time.Second}
}

// BenchmarkStall makes one run, regardless of b.N. The contenders mostly wait, so they run concurrently. Arrivals on the network
// must end before the disk resumes, because its backlog then takes the CPU.
func BenchmarkStall(b *testing.B) {
	if testing.Short() {
		b.Skip("takes about two minutes")
	}
	disk := startDisk(b)
	server := startPostgres(b)
	contenders := []contender{
		{"Open", openFile(b, idem.Open), diskLoad(200)},
		{"OpenShared", openFile(b, idem.OpenShared), diskLoad(40)},
		{"idempg", server.openIdem(b, "busy"), networkLoad(100)},
		{"idempg", server.openIdem(b, "moderate"), networkLoad(40)},
		{"plain pgx", server.openPlain(b, "plain"), networkLoad(40)},
	}

	results := make([][]call, len(contenders))
	start := time.Now()
	var running sync.WaitGroup
	running.Go(func() { stallOnce(disk, start, diskStall) })
	running.Go(func() { stallOnce(server.network, start, networkStall) })
	for i, c := range contenders {
		running.Go(func() {
			calls, err := measure(b.Context(), c.store, c.load, start)
			assert.NoError(b, err, c.name)
			results[i] = calls
		})
	}
	running.Wait()

	if !b.Failed() {
		report(contenders, results)
	}
	b.ReportMetric(0, "ns/op") // omits that column
}

func stallOnce(m medium, start time.Time, length time.Duration) {
	time.Sleep(time.Until(start.Add(warmUp)))
	resumed := make(chan struct{})
	m.Stall(resumed)
	time.Sleep(time.Until(start.Add(warmUp + length)))
	close(resumed)
}

func report(contenders []contender, results [][]call) {
	const columns = "%-10v %8v %6v %15v %9v %6v %7v %6v %11v %10v\n"
	fmt.Printf("\n"+columns, "store", "calls/s", "stall", "healthy before", "recovery", "calls", "failed", "twice", "unrecorded", "unstarted")
	for i, c := range contenders {
		calls := results[i]
		before := c.load.healthyBefore(calls)
		recovery := "none"
		if seconds, recovered := c.load.recovery(calls); recovered {
			recovery = fmt.Sprintf("%ds", seconds)
		}
		e := countEffects(calls)
		fmt.Printf(columns, c.name, c.load.rate, c.load.stall, before, recovery, len(calls), e.failed, e.twice, e.unrecorded, e.unstarted)
	}
}
