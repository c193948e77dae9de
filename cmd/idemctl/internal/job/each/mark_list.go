package each

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
)

// maxPiped bounds the temporary file for a piped list, which may never end.
const maxPiped = 1 << 30

// markList is the whole list of a call that marks.
type markList struct {
	sortedList
	length int64
}

func byKey(x, y item) int { return cmp.Or(strings.Compare(x.id, y.id), byPosition(x, y)) }

func byPosition(x, y item) int { return cmp.Compare(x.number, y.number) }

// readMarkList reads a list to its end. The result, which must be closed, is in the order of the
// store, because any other would rewrite pages all over the file. A dry run keeps the list's order.
//
// A read of standard input cannot be cancelled, so after the end of ctx a goroutine ends with the
// next item or with the process.
func readMarkList(ctx context.Context, from *list, dryRun bool) (*markList, error) {
	l := &markList{sortedList: sortedList{compare: byKey}}
	if dryRun {
		l.compare = byPosition
	}
	read := make(chan error, 1)
	go func() { read <- l.fill(ctx, from) }()
	var err error
	select {
	case err = <-read:
		if err == nil {
			return l, nil
		}
		l.close()
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	code := app.ExitRunFailure
	if signal := app.Interrupted(ctx); signal != nil {
		code = signal.Code()
	} else if errors.Is(err, items.ErrInvalid) || errors.Is(err, errLongPipe) {
		code = app.ExitUsage
	}
	return nil, app.Fail(code, "", "%w; nothing was marked", err)
}

var errLongPipe = errors.New("the piped list takes more than 1 GiB of temporary space: save it, and pass --file")

func (l *markList) fill(ctx context.Context, from *list) error {
	for it, err := range from.itemsOf(from.from) {
		if err := from.review.err(cmp.Or(err, context.Cause(ctx))); err != nil {
			return err
		}
		if err := from.review.hold(it); err != nil {
			return err
		}
		it.suspicion = nil
		if err := l.add(it); err != nil {
			return err
		}
		if from.file == nil && l.written > maxPiped {
			return errLongPipe
		}
		l.length++
	}
	return nil
}
