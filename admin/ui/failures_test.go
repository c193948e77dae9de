package ui_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
)

func TestPagesShowTheFailureHistory(t *testing.T) {
	t.Parallel()
	for _, hidden := range []bool{false, true} {
		s := newSite(t, ui.Config{HideValues: hidden})
		call := func(id string, failure error, opt idem.CallOption) {
			_, err := idem.Do(t.Context(), s.guard, key(id), nil, func(context.Context, *idem.Attempt) (int, error) {
				return 0, failure
			}, idem.WithKind("run"), opt)
			require.ErrorIs(t, err, failure)
		}
		failure := errors.New("exit code 3\ns3cret")
		for _, id := range []string{"stuck", "stuck", "healed", "healed"} {
			call(id, failure, idem.WithKeepFailure())
		}
		call("stuck", failure, idem.WithBackoff(time.Hour))
		call("healed", nil, idem.WithKeepFailure())

		for path, want := range map[string]string{
			"record?key=order/stuck":  `(?s)exit code 3.*In a row</dt><dd>3<.*First.*UTC.*until it is due`,
			"record?key=order/healed": `(?s)2, before it completed.*exit code 3`,
			"records":                 `(?s)earlier: exit code 3.*2 failures before it completed.*exit code 3.*3 failures, first `,
		} {
			page := s.page(t, path)
			require.Regexp(t, want, page)
			require.Equal(t, !hidden, strings.Contains(page, "s3cret"), path)
		}
		rec, err := s.guard.Store().Get(t.Context(), key("healed"))
		require.NoError(t, err)
		require.Contains(t, rec.Failures.LastError, "s3cret", "a page must not change the record")
		require.Equal(t, []string{"order/stuck"}, listed(t, s.page(t, "records?failing_for=2999-01-01")))
		require.Contains(t, s.page(t, "records?failing_for=1h"), `name="failing_for" value="1h"`)
	}
}

func TestListsShowTheLastLine(t *testing.T) {
	t.Parallel()
	for _, hidden := range []bool{false, true} {
		s := newSite(t, ui.Config{HideValues: hidden})
		s.item(t, "1", "interrupted", "exit code 3\nno such file", nil)
		for _, path := range []string{"", "records", "batch?scope=order"} {
			page := s.page(t, path)
			require.Contains(t, page, "exit code 3", path)
			require.Equal(t, !hidden, strings.Contains(page, "no such file"), "%q, HideValues: %t", path, hidden)
		}
	}
}
