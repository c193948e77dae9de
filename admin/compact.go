package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/capability"
)

// progressTime is how long a client of a compaction waits for a line at most, unless readers are in the way.
const progressTime = 200 * time.Millisecond

// compacting is a line of the answer to a compaction: how far it is, or what it has gained.
type compacting struct {
	Done int64 `json:"done_bytes,omitempty"`
	All  int64 `json:"all_bytes,omitempty"`
	*idem.Compacted
}

// compact compacts the store's file, which takes as long as it takes. A client that goes ends it.
func (h *Handler) compact(w http.ResponseWriter, r *http.Request) {
	s, ok := capability.As[capability.Compacter](h.guard.Store())
	if !ok {
		answer(w, nil, errUnsupported)
		return
	}
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Time{}) // the request has been read
	lines, begun, told := json.NewEncoder(w), false, time.Now()
	say := func(line any) {
		if !begun {
			w.Header().Set("Content-Type", "application/x-ndjson")
		}
		begun, told = true, time.Now()
		_ = control.SetWriteDeadline(told.Add(callTime))
		_ = errors.Join(lines.Encode(line), control.Flush()) // if the client has gone, the context ends
	}
	sizes, err := h.logged(r, func(r *http.Request) (any, error) {
		return s.Compact(r.Context(), func(done, all int64) {
			if time.Since(told) > progressTime {
				say(compacting{Done: done, All: all})
			}
		})
	})
	switch {
	case err == nil:
		gained := sizes.(idem.Compacted)
		say(compacting{Compacted: &gained})
	case begun:
		problem, _ := problemOf(err)
		say(failure{Error: &problem})
	default:
		_ = control.SetWriteDeadline(time.Now().Add(callTime))
		answer(w, nil, err)
	}
}

// Compact gives the space back that the service's file does not use, while it serves. See idem.BoltStore.Compact. progress
// is told now and then, and nothing of a compaction that is done at once.
func (c *Client) Compact(ctx context.Context, progress func(done, all int64)) (idem.Compacted, error) {
	resp, err := c.send(ctx, http.MethodPost, "v1/compact", nil, nil)
	if err != nil {
		return idem.Compacted{}, err
	}
	defer resp.Body.Close()
	for lines := json.NewDecoder(resp.Body); ; {
		var line struct {
			compacting
			failure
		}
		switch err := lines.Decode(&line); {
		case err != nil:
			return idem.Compacted{}, unreachable(ctx, fmt.Errorf("the service has ended: %w", err))
		case line.Error != nil:
			return idem.Compacted{}, line.Error
		case line.Compacted != nil:
			return *line.Compacted, nil
		case progress != nil:
			progress(line.Done, line.All)
		}
	}
}
