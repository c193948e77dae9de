package report

import (
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// statsJSON is stats in JSON; docs/json.md describes it.
type statsJSON struct {
	File           records.FileJSON         `json:"file"`
	Selection      *selectionJSON           `json:"selection,omitempty"`
	Records        int64                    `json:"records"`
	Damaged        int64                    `json:"damaged"`
	States         map[string]stateJSON     `json:"states"`
	OwnerGone      int64                    `json:"interrupted_owner_gone"`
	LeaseOver      int64                    `json:"interrupted_lease_over"`
	CreatedPerHour []int64                  `json:"created_per_hour"`
	Replays        uint64                   `json:"replays"`
	Mismatches     uint64                   `json:"mismatches"`
	HoldMS         *records.PercentilesJSON `json:"hold_ms"`
	Activity       records.ActivityJSON     `json:"activity"`
	Scopes         []scopeJSON              `json:"scopes"`
	Batches        []batchJSON              `json:"batches"`
	Suspects       []figureJSON             `json:"suspects"`
	Largest        []figureJSON             `json:"largest"`
	MostReplayed   []figureJSON             `json:"most_replayed"`
}

type stateJSON struct {
	Count  int64   `json:"count"`
	Share  float64 `json:"share"`
	Bytes  int64   `json:"bytes"`
	Oldest *string `json:"oldest_created_at"`
}

// scopeJSON is what became of the calls of a scope.
type scopeJSON struct {
	Scope string `json:"scope"`
	records.ActivityJSON
}

// figureJSON is a key that stands out.
type figureJSON struct {
	Key                string `json:"key"`
	Label              string `json:"label,omitempty"`
	State              string `json:"state"`
	SizeBytes          int    `json:"size_bytes"`
	Replays            uint64 `json:"replays"`
	Mismatches         uint64 `json:"mismatches"`
	DistinctMismatches int    `json:"distinct_mismatches"`
}

func newStatsJSON(s *statistics, top int) statsJSON {
	j := statsJSON{
		File: records.NewFileJSON(s.info, s.holder), Records: s.Records, Damaged: s.Damaged, States: make(map[string]stateJSON),
		Selection: newSelectionJSON(s), OwnerGone: s.OwnerGone, LeaseOver: s.LeaseOver, CreatedPerHour: s.CreatedPerHour[:],
		Replays: s.Replays, Mismatches: s.Mismatches, HoldMS: records.NewPercentilesJSON(s.Hold),
		Activity: records.NewActivityJSON(s.calls().Sum), Scopes: []scopeJSON{}, Batches: []batchJSON{},
		Suspects: figures(&s.Suspects, top), Largest: figures(&s.Largest, top), MostReplayed: figures(&s.Replayed, top),
	}
	for _, name := range records.StateNames() {
		state := stateJSON{}
		if c := s.States[name]; c != nil {
			state = stateJSON{Count: c.Count, Share: float64(c.Count) / float64(s.Records), Bytes: c.Bytes, Oldest: s.date(c.Oldest)}
		}
		j.States[name] = state
	}
	for _, scope := range s.callScopes(top) {
		j.Scopes = append(j.Scopes, scopeJSON{scope.Name, records.NewActivityJSON(scope.Sum)})
	}
	for _, b := range s.batches(top) {
		j.Batches = append(j.Batches, newBatchJSON(b, s.offset()))
	}
	return j
}

func figures(list *summary.Top[summary.Entry], top int) []figureJSON {
	found := []figureJSON{}
	for _, e := range list.First {
		if len(found) == top {
			break
		}
		found = append(found, figureJSON{
			Key: e.Key().String(), Label: e.Label, State: e.State, SizeBytes: e.Size, Replays: e.Replays,
			Mismatches: e.Mismatches, DistinctMismatches: e.DistinctMismatches,
		})
	}
	return found
}
