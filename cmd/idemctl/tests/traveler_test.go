package tests

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/idembolt/idem"
)

// traveler is a Go program with the steps seat and charge. It prints each step that takes effect,
// and then the error of its call. With a FAULT, which is permanent, unknown or plain, the second
// step returns such an error instead.
//
//	traveler FILE KEY [FAULT]
func traveler() {
	fault := ""
	if len(os.Args) > 3 {
		fault = os.Args[3]
	}
	if err := travel(os.Args[1], os.Args[2], fault); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func travel(path, keyText, fault string) error {
	key, err := idem.ParseKey(keyText)
	if err != nil {
		return err
	}
	g, err := idem.OpenShared(path)
	if err != nil {
		return err
	}
	cause := errors.New("no answer")
	faults := map[string]error{"permanent": idem.Permanent(cause), "unknown": idem.Unknown(cause), "plain": cause}
	_, err = idem.Do(context.Background(), g, key, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
		step := func(name string, fails error) (int, error) {
			return idem.Step(ctx, a, name, func(context.Context) (int, error) {
				if fails == nil {
					fmt.Println(name)
				}
				return 7, fails
			})
		}
		if _, err := step("seat", nil); err != nil {
			return 0, err
		}
		return step("charge", faults[fault])
	})
	return errors.Join(err, g.Close())
}
