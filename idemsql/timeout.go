package idemsql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// queryCanceled is PostgreSQL's state for statement_timeout and for a cancelled statement.
const queryCanceled = "57014"

// timeoutTexts serve MySQL's driver, whose errors have no common method.
var timeoutTexts = []string{
	"Error 1317",         // the query was killed
	"Error 1969",         // MariaDB: max_statement_time
	"Error 3024",         // MySQL: max_execution_time
	"invalid connection", // all that the driver reports of its readTimeout
}

// timedOut reports whether err is a timeout, a cancellation or contention, which reveal nothing about the table or the kind of database.
func timedOut(err error) bool {
	var network net.Error
	var state interface{ SQLState() string }
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return true
	case errors.As(err, &network) && network.Timeout():
		return true
	case errors.As(err, &state) && state.SQLState() == queryCanceled:
		return true
	case contention(err) != "":
		return true
	}
	return slices.ContainsFunc(timeoutTexts, func(text string) bool { return strings.Contains(err.Error(), text) })
}

// withContextError makes err match the error of an ended context. A driver may report only the effect, such as an interrupted statement.
func withContextError(ctx context.Context, err error) error {
	ended := ctx.Err()
	if err == nil || ended == nil || errors.Is(err, ended) {
		return err
	}
	return fmt.Errorf("%w: %w", ended, err)
}
