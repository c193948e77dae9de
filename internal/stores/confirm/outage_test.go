package confirm_test

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/table"
)

const lifetime = 5 * time.Second

// firstCalls report whether the caller is the first within a lifetime.
var firstCalls = map[string]func(*testing.T, idem.Store) (bool, error){
	"debounce": func(t *testing.T, s idem.Store) (bool, error) {
		clicks, err := debounce.New(s, "clicks", lifetime)
		assert.NoError(t, err)
		decision, err := clicks.Allow(t.Context(), "ada")
		return decision.Allowed, err
	},
	"table": func(t *testing.T, s idem.Store) (bool, error) {
		rows, err := table.New[int](s, "rows", table.WithRetention(lifetime))
		assert.NoError(t, err)
		row, err := rows.Insert(t.Context(), "ada", 1)
		return !row.Existing, err
	},
	"fsm": func(t *testing.T, s idem.Store) (bool, error) {
		states := fsm.Definition{Initial: "new", Transitions: map[string][]string{"new": {"paid"}, "paid": nil}}
		orders, err := fsm.New(s, "orders", states, fsm.WithRetention(lifetime))
		assert.NoError(t, err)
		instance, err := orders.Start(t.Context(), "ada")
		return !instance.Existing, err
	},
}

// hindered is a remote store that calls hinder before each Create.
type hindered struct {
	*idem.MemoryStore
	hinder func() error
}

func (hindered) Remote() bool { return true }

func (s hindered) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	if err := s.hinder(); err != nil {
		return idem.Record{}, err
	}
	return s.MemoryStore.Create(ctx, rec)
}

func newOutage(length time.Duration, stalls bool) hindered {
	back := time.Now().Add(length)
	return hindered{idem.NewMemoryStore(idem.MemoryConfig{}), func() error {
		if !stalls && time.Now().Before(back) {
			return io.EOF
		}
		time.Sleep(time.Until(back))
		return nil
	}}
}

func TestOneCallIsFirstAfterAnOutage(t *testing.T) {
	for name, isFirst := range firstCalls {
		for _, stalls := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s,stalls=%t", name, stalls), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					store := newOutage(2*lifetime, stalls)
					var firsts atomic.Int32
					var calls sync.WaitGroup
					for range 4 {
						calls.Go(func() {
							first, err := isFirst(t, store)
							if assert.NoError(t, err) && first {
								firsts.Add(1)
							}
						})
						time.Sleep(time.Second)
					}
					calls.Wait()
					require.EqualValues(t, 1, firsts.Load())
				})
			})
		}
	}
}

func TestLoneCallIsFirstIfEveryWriteOutlastsItsRecord(t *testing.T) {
	for name, isFirst := range firstCalls {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				first, err := isFirst(t, hindered{idem.NewMemoryStore(idem.MemoryConfig{}), func() error {
					time.Sleep(2 * lifetime)
					return nil
				}})
				require.NoError(t, err)
				require.True(t, first)
			})
		})
	}
}

func TestIntervalBeginsAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newOutage(lifetime-time.Millisecond, true)
		for _, want := range []bool{true, false, true} {
			allowed, err := firstCalls["debounce"](t, store)
			require.NoError(t, err)
			require.Equal(t, want, allowed)
			time.Sleep(lifetime - time.Millisecond)
		}
	})
}

// redating moves the dates of a new record forward, as a shared file can after a boot.
type redating struct{ *idem.MemoryStore }

func (s redating) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	for _, date := range []*time.Time{&rec.CreatedAt, &rec.StartedAt, &rec.UpdatedAt, &rec.ExpiresAt} {
		*date = date.Add(time.Hour)
	}
	return s.MemoryStore.Create(ctx, rec)
}

// migrating gets marked writes, like a migration from such a file.
type migrating struct{ redating }

func (migrating) Remote() bool { return false }

func TestLoneCallIsFirstIfTheStoreRedatesItsRecord(t *testing.T) {
	for name, isFirst := range firstCalls {
		for _, store := range []idem.Store{
			redating{idem.NewMemoryStore(idem.MemoryConfig{})},
			migrating{redating{idem.NewMemoryStore(idem.MemoryConfig{})}},
		} {
			first, err := isFirst(t, store)
			require.NoError(t, err, "%s on %T", name, store)
			require.True(t, first, "%s on %T", name, store)
		}
	}
}

func TestFailedSecondWriteLeavesTheWorkToARetry(t *testing.T) {
	for name, isFirst := range firstCalls {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				writes := 0
				store := hindered{idem.NewMemoryStore(idem.MemoryConfig{}), func() error {
					writes++
					switch writes {
					case 1:
						time.Sleep(2 * lifetime)
					case 2:
						return idem.ErrFull
					}
					return nil
				}}
				_, err := isFirst(t, store)
				require.ErrorIs(t, err, idem.ErrFull)
				first, err := isFirst(t, store)
				require.NoError(t, err)
				require.True(t, first)
			})
		})
	}
}

// unswappable has no room for a second write of a record.
type unswappable struct{ hindered }

func (unswappable) Swap(context.Context, uint64, idem.Record) (idem.Record, error) {
	return idem.Record{}, idem.ErrFull
}

func TestCallIsAllowedIfItsRunningIntervalCannotBeRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := unswappable{newOutage(lifetime/2, true)}
		for _, want := range []bool{true, false} {
			allowed, err := firstCalls["debounce"](t, store)
			require.NoError(t, err)
			require.Equal(t, want, allowed)
		}
	})
}

// keeping is a remote store that keeps expired records. A successful Create takes two lifetimes by
// its clock, and then returns the error of answer.
type keeping struct {
	*idem.MemoryStore
	answer func() error
	ahead  time.Duration
}

func newKeeping() *keeping {
	return &keeping{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{}), answer: func() error { return nil }}
}

func (*keeping) Remote() bool     { return true }
func (s *keeping) Now() time.Time { return time.Now().Add(s.ahead) }

func (s *keeping) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	stored, err := s.MemoryStore.Create(ctx, rec)
	if err != nil {
		return stored, err
	}
	s.ahead += 2 * lifetime
	return stored, s.answer()
}

func TestLoneCallIsFirstIfTheStoreKeepsItsExpiredRecord(t *testing.T) {
	for name, isFirst := range firstCalls {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newKeeping()
				for _, want := range []bool{true, false} {
					first, err := isFirst(t, store)
					require.NoError(t, err)
					require.Equal(t, want, first)
				}
			})
		})
	}
}

func TestCallIsRefusedIfAnotherHasBegunTheNextInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newKeeping()
		store.answer = func() error {
			allowed, err := firstCalls["debounce"](t, store)
			require.NoError(t, err)
			require.True(t, allowed)
			return io.EOF
		}
		allowed, err := firstCalls["debounce"](t, store)
		require.NoError(t, err)
		require.False(t, allowed)
	})
}

func TestEveryIntervalIsAllowedWhenOldMarksAreDropped(t *testing.T) {
	store := newKeeping()
	for i := range 100 {
		allowed, err := firstCalls["debounce"](t, store)
		require.NoError(t, err)
		require.True(t, allowed, "interval %d", i)
		store.ahead += lifetime
	}
}
