package idemredis

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/redis/rueidis"
)

var (
	// ErrOutcomeUnknown is returned by a write that was sent and not confirmed: the connection broke, the server did not
	// answer in time, or too few replicas have the write (see Config.Replicas). It may have been made or not, but
	// is not made after the call has given up. Reading the key tells; a guard does so by itself.
	ErrOutcomeUnknown = errors.New("outcome of the write is unknown")
	// ErrLost is returned by every write once the server has turned out to have lost records: it was flushed, or started
	// again without them. Keys that were used would run again as new ones. See Config.AcceptLoss.
	ErrLost = errors.New("redis has lost the records of this store")
	// ErrUnsafe is returned by Open for a server that may throw records away while they are needed. The error names the
	// setting and what to make of it.
	ErrUnsafe = errors.New("redis is set up to lose records")
)

// notExecuted reports whether the server has certainly not run the command, and may soon: nobody listens while it
// starts again, a replica is being promoted, too few replicas are connected, or a slot has moved. For TRYAGAIN see writeInSteps.
func notExecuted(err error) bool {
	if answer, ok := rueidis.IsRedisErr(err); ok {
		for _, passing := range []string{"LOADING", "NOREPLICAS", "CLUSTERDOWN", "MASTERDOWN", "READONLY", "BUSY", "MOVED", "ASK"} {
			if strings.HasPrefix(answer.Error(), passing+" ") {
				return true
			}
		}
		return false
	}
	var dial *net.OpError
	return errors.Is(err, errNotConnected) || errors.Is(err, errOvertaken) || errors.Is(err, rueidis.ErrNoSlot) ||
		errors.As(err, &dial) && dial.Op == "dial"
}

// connectionBroke reports whether no answer came because of the connection: the server may have executed the command.
func connectionBroke(err error) bool {
	var network net.Error
	return errors.Is(err, errNotWaited) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
		errors.As(err, &network) && !errors.Is(err, context.DeadlineExceeded)
}

func answerBegins(err error, code string) bool {
	answer, ok := rueidis.IsRedisErr(err)
	return ok && strings.HasPrefix(answer.Error(), code)
}
