package idem_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/idembolt/idem"
)

// docs/testing.md shows this test.
func TestKeyExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithRetention(24*time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = guard.Close() })

		charge := func(wantReplayed bool) {
			t.Helper()
			res, err := idem.Do(t.Context(), guard, idem.Key{Scope: "charge", ID: "o-1"}, nil,
				func(context.Context, *idem.Attempt) (string, error) { return "receipt", nil })
			if err != nil || res.Replayed != wantReplayed {
				t.Fatalf("replayed: %t, error: %v", res.Replayed, err)
			}
		}
		charge(false)
		time.Sleep(23 * time.Hour) // takes no real time
		charge(true)
		time.Sleep(time.Hour)
		charge(false)
	})
}

// To simulate a crash, shut the guard down from inside the function, with a context that has ended. The file is left
// with a claim and no result, as after a kill.
func Example_testingACrash() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir) //nolint:errcheck // temporary files
	ended, cancel := context.WithCancel(context.Background())
	cancel()

	for range 2 { // the process, and its restart
		guard, err := idem.Open(filepath.Join(dir, "payments.db"))
		if err != nil {
			log.Fatal(err)
		}
		_, err = idem.Do(context.Background(), guard, idem.Key{Scope: "charge", ID: "o-1"}, nil,
			func(context.Context, *idem.Attempt) (string, error) {
				fmt.Println("charging")
				_ = guard.Shutdown(ended) // the crash
				return "receipt", nil
			})
		fmt.Println("not recorded:", errors.Is(err, idem.ErrNotRecorded), "interrupted:", errors.Is(err, idem.ErrInterrupted))
		_ = guard.Close()
	}

	// Output:
	// charging
	// not recorded: true interrupted: false
	// not recorded: false interrupted: true
}

// To test a duplicate in flight, block the first call inside its function. No sleep is needed.
func Example_testingADuplicateInFlight() {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close() //nolint:errcheck // a memory store

	started, proceed := make(chan struct{}), make(chan struct{})
	charge := func(opts ...idem.CallOption) (idem.Result[string], error) {
		return idem.Do(context.Background(), guard, idem.Key{Scope: "charge", ID: "o-1"}, nil,
			func(context.Context, *idem.Attempt) (string, error) {
				close(started) // a second run would panic
				<-proceed
				return "receipt", nil
			}, opts...)
	}
	go charge() //nolint:errcheck // the last call gets its result
	<-started
	_, err = charge()
	fmt.Println("in progress:", errors.Is(err, idem.ErrInProgress))

	close(proceed)
	res, err := charge(idem.WithWait(time.Minute))
	fmt.Println(res.Value, res.Replayed, err)

	// Output:
	// in progress: true
	// receipt true <nil>
}
