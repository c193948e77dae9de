//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// serverEnv makes this program a service. Its value is the store.
const serverEnv = "IDEM_BENCH_SERVER"

// servedMaintenance is maintenance through the socket of an otherwise idle service. The CPU time
// is that of idemctl and the service together.
func (b *bench) servedMaintenance(ctx context.Context, records int) error {
	_, err := b.compareTasks(ctx, records, "through a service", served)
	return err
}

// served is direct while a service holds the store.
func served(ctx context.Context, dir string, args []string) (c cost, err error) {
	service := command(ctx, dir, "/proc/self/exe")
	service.Env, service.Stderr = append(service.Env, serverEnv+"=store"), os.Stderr
	stop, err := service.StdinPipe()
	if err != nil {
		return cost{}, err
	}
	out, err := service.StdoutPipe()
	if err != nil {
		return cost{}, err
	}
	if err := service.Start(); err != nil {
		return cost{}, err
	}
	var before, after time.Duration
	told := bufio.NewReader(out)
	if _, err = fmt.Fscanln(told, &before); err == nil {
		c, err = direct(ctx, dir, args)
	}
	if err = errors.Join(err, stop.Close()); err == nil {
		_, err = fmt.Fscanln(told, &after)
	}
	c.cpu += after - before
	return c, errors.Join(err, service.Wait())
}

// serve holds a store until its standard input ends. It prints its CPU time in nanoseconds when it
// is ready, and again when it has finished its background work and closed the store.
func serve(path string) error {
	g, err := idem.Open(path, admin.Socket(admin.Config{}))
	if err != nil {
		return err
	}
	awaitIdle()
	fmt.Println(int64(cpuTime(syscall.RUSAGE_SELF)))
	_, err = io.Copy(io.Discard, os.Stdin)
	awaitIdle()
	err = errors.Join(err, g.Close())
	fmt.Println(int64(cpuTime(syscall.RUSAGE_SELF)))
	return err
}

// awaitIdle returns when this process has used less than a hundredth of a CPU for a moment.
func awaitIdle() {
	const moment = 200 * time.Millisecond
	for {
		before := cpuTime(syscall.RUSAGE_SELF)
		time.Sleep(moment)
		if cpuTime(syscall.RUSAGE_SELF)-before < moment/100 {
			return
		}
	}
}
