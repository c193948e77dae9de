package transfer

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/keylist"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// checkEncoding rejects a file if --encoding turns one of the store's keys into a new one.
func (c *importCommand) checkEncoding(ctx context.Context, name string, src *importSource) error {
	if src.twins == nil || c.keys.AsIs.Has(doubt.Encoding) {
		return nil
	}
	var report doubt.Report
	var group []keylist.Twin
	flush := func() error {
		full := group
		group = nil
		return c.doubtTwins(ctx, full, &report)
	}
	err := src.twins(func(twin keylist.Twin) error {
		if group = append(group, twin); len(group) < bulk.WritesAtOnce {
			return nil
		}
		return flush()
	})
	if err == nil && group != nil {
		err = flush()
	}
	if err == nil && report.Err() != nil {
		return app.Fail(app.ExitFailure, "", "%s: %w: nothing was imported", name, report.Err())
	}
	return err
}

// doubtTwins reports the rows that are stored only under their key in UTF-8.
func (c *importCommand) doubtTwins(ctx context.Context, twins []keylist.Twin, report *doubt.Report) error {
	return c.Use(ctx, app.Write, func(s app.Store) error {
		garbled, err := bulk.AtOnce(ctx, twins, func(twin keylist.Twin) (bool, error) {
			if found, err := isStored(ctx, s, twin.InUTF8); !found {
				return false, err
			}
			found, err := isStored(ctx, s, twin.Key)
			return !found, err
		})
		if err != nil {
			return err
		}
		for i, twin := range twins {
			if garbled[i] {
				report.Add(doubt.OfEncoding(twin.Line, twin.Key.String(), twin.InUTF8.String(), c.keys.Encoding))
			}
		}
		return nil
	})
}

func isStored(ctx context.Context, s idem.Store, key idem.Key) (bool, error) {
	if key.Validate() != nil {
		return false, nil //nolint:nilerr // No store has an invalid key.
	}
	_, err := s.Get(ctx, key)
	if errors.Is(err, idem.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}
