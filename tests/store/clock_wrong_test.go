package store_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/tests/internal/hook"
	"github.com/idembolt/idem/token"
)

func (b *box) tokens() *token.Tokens {
	tokens, err := token.New(b.shared(), "form", token.WithTTL(5*time.Minute))
	require.NoError(b.t, err)
	return tokens
}

func (b *box) issue() string {
	issued, err := b.tokens().Issue(b.t.Context(), "")
	require.NoError(b.t, err)
	return issued.Value
}

func TestOneBootWithWrongClock(t *testing.T) {
	t.Parallel()
	for _, wrong := range []time.Duration{tenYears, -tenYears, -4 * oneDay} {
		onBox(t, func(t *testing.T, b *box) {
			key := keep(t, b.shared(), "k", 40*oneDay)
			b.reboot(time.Hour, wrong)
			removed, err := b.shared().Expire(t.Context(), 100)
			require.NoError(t, err)
			require.Zero(t, removed)
			value := b.issue()

			b.reboot(30*oneDay, 0)
			require.Equal(t, b.trueTime(), b.shared().Now())
			require.True(t, isThere(t, b.shared(), key))
			require.ErrorIs(t, b.tokens().Consume(t.Context(), value, ""), token.ErrUnknown)
		})
	}
}

func TestIdleServiceLogsAndRecordsStep(t *testing.T) {
	t.Parallel()
	onBox(t, func(t *testing.T, b *box) {
		b.setWrong(-4 * oneDay)
		var log bytes.Buffer
		s := b.service()
		g, err := idem.Start(s, idem.WithLogger(slog.NewTextHandler(&log, nil)))
		require.NoError(t, err)
		key := keep(t, s, "k", 3*oneDay)
		b.setWrong(0)
		time.Sleep(5 * time.Minute)
		b.crash(s)
		require.NoError(t, g.Close())
		require.Equal(t, 1, strings.Count(log.String(), "96h0m0s behind the clock"), log.String())

		b.reboot(time.Hour, 0)
		require.True(t, isThere(t, b.shared(), key))
		info, err := b.service().Info(t.Context())
		require.NoError(t, err)
		require.Equal(t, 4*oneDay, info.Behind)
	})
}

func TestStepBeforeFirstCommitOfBoot(t *testing.T) {
	t.Parallel()
	onBox(t, func(t *testing.T, b *box) {
		keep(t, b.shared(), "old", time.Hour)
		b.reboot(4*oneDay, -4*oneDay)
		s := b.shared()
		b.setWrong(0)
		require.True(t, isThere(t, s, keep(t, s, "k", time.Hour)))
	})
}

func TestAttemptSurvivesSuspendAndStep(t *testing.T) {
	t.Parallel()
	for _, held := range []bool{false, true} {
		onBox(t, func(t *testing.T, b *box) {
			var s idem.Store = b.shared()
			if held {
				s = b.service()
			}
			g, err := idem.New(s)
			require.NoError(t, err)
			for _, replayed := range []bool{false, true} {
				res, err := idem.Do(t.Context(), g, faultKey("k"), nil, func(context.Context, *idem.Attempt) (int, error) {
					b.suspend(3 * oneDay)
					b.setWrong(tenYears)
					b.suspend(3 * oneDay)
					rec, err := s.Get(t.Context(), faultKey("k"))
					require.True(t, idem.Running(s, rec))
					if !held {
						_, err := idem.Internal.ResetClock(t.Context(), b.path, b.config())
						require.ErrorIs(t, err, idem.ErrInProgress)
					}
					return 1, err
				})
				require.NoError(t, err)
				require.Equal(t, replayed, res.Replayed)
			}
		})
	}
}

func TestOnlyCrashRenewsGrace(t *testing.T) {
	t.Parallel()
	onBox(t, func(t *testing.T, b *box) {
		s := b.service()
		key := keep(t, s, "k", time.Hour)
		for i := range 3 {
			b.crash(s)
			b.reboot(oneDay, 0)
			_, err := b.shared().Expire(t.Context(), 100)
			require.NoError(t, err)
			s = b.service()
			require.True(t, isThere(t, s, key))
			keep(t, s, fmt.Sprint(i), time.Hour)
		}
		require.NoError(t, s.Close())
		time.Sleep(oneDay)
		require.False(t, isThere(t, b.service(), key))
	})
}

// After a boot with a wrong clock, store time resumes exactly where the service stopped.
func TestVisitorKeepsTheGraceOfADowntimeThatBeginsWithIt(t *testing.T) {
	t.Parallel()
	for name, wrong := range map[string]time.Duration{"right": 0, "behind": -4 * oneDay, "far ahead": tenYears} {
		t.Run(name, func(t *testing.T) {
			onBox(t, func(t *testing.T, b *box) {
				s := b.service()
				keep(t, s, "expired while served", time.Minute)
				key := keep(t, s, "k", time.Hour)
				time.Sleep(2 * time.Minute)
				require.NoError(t, s.Close())
				b.reboot(time.Minute, wrong)

				visitor, err := idem.OpenShared(b.path, idem.WithBolt(b.config()))
				require.NoError(t, err)
				keep(t, visitor.Store(), "visit", oneDay)
				time.Sleep(2 * time.Hour)
				require.NoError(t, visitor.Close())

				s = b.service()
				require.True(t, isThere(t, s, key))
				info, err := s.Info(t.Context())
				require.NoError(t, err)
				require.EqualValues(t, 2, info.Records, "the visitor removes what expired before the downtime")
			})
		})
	}
}

func TestVisitorsExpireAbandonedFile(t *testing.T) {
	t.Parallel()
	onBox(t, func(t *testing.T, b *box) {
		s := b.service()
		keep(t, s, "k", time.Hour)
		require.NoError(t, s.Close())
		for _, want := range []int{0, 1} {
			time.Sleep(4 * oneDay)
			removed, err := b.shared().Expire(t.Context(), 100)
			require.NoError(t, err)
			require.Equal(t, want, removed)
		}
	})
}

// The first reset fails at each commit in turn, until one succeeds.
func TestResetClock(t *testing.T) {
	t.Parallel()
	for _, wrong := range []time.Duration{tenYears, 2 * time.Hour, -4 * oneDay} {
		for commits, failed := 0, true; failed; commits++ {
			onBox(t, func(t *testing.T, b *box) {
				b.setWrong(wrong)
				s := b.service()
				expired, now := keep(t, s, "expired", time.Minute), s.Now()
				rec, err := s.Create(t.Context(), idem.Record{
					Key: faultKey("k"), State: idem.Completed, Value: []byte("receipt"), UpdatedAt: now, ExpiresAt: now.Add(oneDay),
				})
				require.NoError(t, err)
				require.NoError(t, s.Close())
				time.Sleep(time.Hour)
				prompt, late := b.issue(), b.issue()
				b.setWrong(0)

				c, left := b.config(), commits
				hook.Of(&c).Commit = func(next func() error) error {
					if left--; left < 0 {
						return syscall.EIO
					}
					return next()
				}
				moved, err := idem.Internal.ResetClock(t.Context(), b.path, c)
				slack := time.Duration(0)
				if failed = err != nil; failed {
					require.ErrorIs(t, err, syscall.EIO)
					require.True(t, isThere(t, b.shared(), rec.Key))
					_, err = idem.Internal.ResetClock(t.Context(), b.path, b.config())
					require.NoError(t, err)
					slack = time.Hour // the age of the record
				} else {
					require.Equal(t, -wrong, moved)
				}

				b.reboot(0, 0)
				require.Equal(t, b.trueTime(), b.shared().Now())
				require.NoError(t, b.tokens().Consume(t.Context(), prompt, ""))
				time.Sleep(time.Hour)
				require.ErrorIs(t, b.tokens().Consume(t.Context(), late, ""), token.ErrExpired)
				s = b.service()
				require.False(t, isThere(t, s, expired))
				got, err := s.Get(t.Context(), rec.Key)
				require.NoError(t, err)
				require.Equal(t, rec.Value, got.Value)
				require.WithinRange(t, got.ExpiresAt, rec.ExpiresAt.Add(-wrong), rec.ExpiresAt.Add(slack-wrong))
				report, err := s.Check(t.Context())
				require.NoError(t, err)
				require.Empty(t, report.Findings)
				info, err := s.Info(t.Context())
				require.NoError(t, err)
				require.EqualValues(t, 3, info.Records)
			})
		}
	}
}
