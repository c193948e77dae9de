package probe_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemtest/probe"
)

// restating answers a new key with 201, and its repeats with its statuses in turn.
type restating struct {
	statuses []int
	reruns   bool

	mu      sync.Mutex
	ids     map[string]int64
	effects int64
	repeats int
}

func (s *restating) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key, status := r.Header.Get("Idempotency-Key"), http.StatusCreated
	if r.ContentLength != int64(len("body")) && s.ids[key] != 0 {
		w.WriteHeader(http.StatusUnprocessableEntity)
		return
	}
	if s.ids[key] != 0 {
		status = s.statuses[s.repeats%len(s.statuses)]
		s.repeats++
	}
	if s.ids[key] == 0 || s.reruns {
		s.effects++
		s.ids[key] = s.effects
	}
	w.WriteHeader(status)
	_, _ = fmt.Fprint(w, s.ids[key])
}

func (s *restating) count(context.Context) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.effects, nil
}

func TestRepeatWithAnotherStatus(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		check           string
		statuses        []int
		reruns, counted bool
		want            probe.Verdict
	}{
		{"repeat", []int{200}, false, true, probe.Note},
		{"repeat", []int{200}, false, false, probe.Note},
		{"repeat", []int{200}, true, true, probe.Wrong},
		{"repeat", []int{200}, true, false, probe.Likely},
		{"repeat", []int{204}, false, true, probe.Wrong}, // the body is lost
		{"repeat", []int{200, 500}, false, true, probe.Wrong},
		{"repeat", []int{303}, false, true, probe.Wrong},
		{"restart", []int{201, 200}, false, true, probe.Note},
		{"content", []int{201, 200}, false, true, probe.OK},
	} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			t.Parallel()
			s := &restating{statuses: tt.statuses, reruns: tt.reruns, ids: map[string]int64{}}
			c := probe.Config{
				Request: probe.Request{URL: "/charges", Body: []byte("body")}, Handler: s, Checks: []string{tt.check},
				OtherBody: []byte("another body"), Restart: func(context.Context) error { return nil },
			}
			if tt.counted {
				c.Effects = s.count
			}
			report, err := probe.Run(t.Context(), c)
			require.NoError(t, err)
			require.Equal(t, tt.want.String(), report.Worst().String(), "%+v", report.Checks)
		})
	}
}
