// Package stepstest kills a multi-step program at each of its effects, follows the advice that
// idemctl prints, and counts the effects. idemctl and idemctl-cluster run it on their stores.
package stepstest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/saga"
)

// jobVariable holds the job of a child process, as JSON.
const jobVariable = "IDEM_TEST_STEPS"

// Job is an operation with the steps seat, charge and ship. It prints each effect as a line.
type Job struct {
	DB  string
	Key idem.Key
	// Saga gives the steps the compensations "undo seat" and "undo charge".
	Saga bool
	// Each of these names an effect, or is empty.
	Decline    string // fails permanently
	Fail       string // returns a plain error
	Lose       string // happens, but its outcome is unknown
	KillBefore string
	KillAfter  string
}

// Opener opens the store that --db would name.
type Opener func(db string, opts ...idem.Option) (*idem.Guard, error)

// Main runs the job and exits, if this process was started for one. TestMain must call it.
func Main(open Opener) {
	encoded := os.Getenv(jobVariable)
	if encoded == "" {
		return
	}
	if err := runChild(open, encoded); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func runChild(open Opener, encoded string) error {
	var j Job
	if err := json.Unmarshal([]byte(encoded), &j); err != nil {
		return err
	}
	g, err := open(j.DB)
	if err != nil {
		return err
	}
	return errors.Join(j.Call(context.Background(), g, func(effect string) { fmt.Println(effect) }), g.Close())
}

// Call makes one call with a retention of an hour, and reports each effect to happened.
func (j Job) Call(ctx context.Context, g *idem.Guard, happened func(effect string)) error {
	run := func(name string) func(context.Context) (int, error) {
		return func(context.Context) (int, error) { return 7, j.effect(name, happened) }
	}
	names := []string{"seat", "charge", "ship"}
	work := func(ctx context.Context, a *idem.Attempt) (int, error) {
		for _, name := range names {
			if _, err := idem.Step(ctx, a, name, run(name)); err != nil {
				return 0, err
			}
		}
		return 0, nil
	}
	if j.Saga {
		work = saga.Func(func(ctx context.Context, s *saga.Saga) (int, error) {
			for _, name := range names {
				undo := func(_ context.Context, result int) error {
					if result != 7 {
						return fmt.Errorf("the compensation of %s got the result %d", name, result)
					}
					return j.effect("undo "+name, happened)
				}
				if _, err := saga.Step(ctx, s, name, run(name), undo); err != nil {
					return 0, err
				}
			}
			return 0, nil
		})
	}
	_, err := idem.Do(ctx, g, j.Key, nil, work, idem.WithRetention(time.Hour))
	return err
}

func (j Job) effect(name string, happened func(string)) error {
	switch name {
	case j.Decline:
		return idem.Permanent(errors.New("declined"))
	case j.Fail:
		return errors.New("try later")
	case j.KillBefore:
		return kill()
	}
	happened(name)
	switch name {
	case j.Lose:
		return idem.Unknown(errors.New("no answer"))
	case j.KillAfter:
		return kill()
	}
	return nil
}

// kill ends the process without any clean-up. It returns only if it cannot.
func kill() error {
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		return err
	}
	if err := self.Kill(); err != nil {
		return err
	}
	select {}
}
