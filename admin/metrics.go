package admin

import (
	"context"
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/stores/capability"
)

// Metrics is what there is to tell a monitoring system of a store. What is nil is not known, and left out.
type Metrics struct {
	Counters    *idem.Counters // of the guard that works on it
	Info        *idem.BoltInfo
	InProgress  *int
	Interrupted *Interrupted
	Outboxes    []OutboxStats
}

// Metric is one metric in the terms of Prometheus.
type Metric struct {
	Name string // with the unit at its end, as in "idem_function_duration_seconds"
	Kind MetricKind
	Help string
	// Label is the name of its only label, or "".
	Label string
	// Samples has one sample for each value of the label. It is empty while there is nothing to tell.
	Samples []Sample
}

// MetricKind is the type of a metric, as Prometheus calls it.
type MetricKind string

// The kinds of metrics.
const (
	MetricCounter   MetricKind = "counter"
	MetricGauge     MetricKind = "gauge"
	MetricHistogram MetricKind = "histogram"
)

// Sample is a value of a Metric.
type Sample struct {
	Label string  // value of the label, valid UTF-8
	Value float64 // of a histogram the sum of all that was observed
	// Buckets are those of a histogram, by their bounds. The last one has no bound and counts everything.
	Buckets []Bucket
}

// Bucket counts what a histogram has observed up to a bound.
type Bucket struct {
	Bound float64
	Count uint64
}

// metric is a Metric that takes its samples from Metrics.
type metric struct {
	name    string
	kind    MetricKind
	label   string
	help    string
	samples func(*Metrics) []Sample
}

// metrics are all that there are. docs/prometheus explains them, with alert rules and a dashboard.
var metrics = []metric{
	{"idem_calls_total", MetricCounter, "outcome", "Calls by outcome. store-error includes maintenance failures.", counted(outcomes)},
	{"idem_rejected_calls_total", MetricCounter, "reason", "Calls that were rejected for their key or for lack of credentials, by reason.", counted(reasons)},
	{"idem_function_duration_seconds", MetricHistogram, "", "How long functions ran, however they ended.", counted(durations)},
	{"idem_expired_records_total", MetricCounter, "", "Expired records deleted.", counted(func(c *idem.Counters) []Sample {
		return one(float64(c.Expired))
	})},
	{"idem_attempts_in_progress", MetricGauge, "", "Attempts in progress.", func(m *Metrics) []Sample {
		if m.InProgress == nil {
			return nil
		}
		return one(float64(*m.InProgress))
	}},
	{"idem_attempts_interrupted", MetricGauge, "", "Attempts with an unknown outcome that an operator must resolve.", surveyed(func(i *Interrupted) []Sample {
		return one(float64(i.Count))
	})},
	{"idem_oldest_interrupted_timestamp_seconds", MetricGauge, "", "When the oldest interrupted attempt began. Missing if there is none.", surveyed(func(i *Interrupted) []Sample {
		return timestamp(i.Oldest)
	})},
	{"idem_interrupted_settle_by_timestamp_seconds", MetricGauge, "", "When the first interrupted attempt must be resolved by: its work is done again after that. Missing if there is none.", surveyed(func(i *Interrupted) []Sample {
		return timestamp(i.SettleBy)
	})},
	{"idem_attempts_retryable", MetricGauge, "", "Interrupted attempts, and lost locks, that the next call recovers automatically.", surveyed(func(i *Interrupted) []Sample {
		return one(float64(i.Retryable))
	})},
	{"idem_file_size_bytes", MetricGauge, "", "Size of the file.", ofFile(func(i *idem.BoltInfo) float64 { return float64(i.FileBytes) })},
	{"idem_file_used_bytes", MetricGauge, "", "Bytes in use in the file. Free space is reused before the file grows.", ofFile(func(i *idem.BoltInfo) float64 { return float64(i.UsedBytes) })},
	{"idem_records", MetricGauge, "", "Records in the store. Expired ones are included until they are removed.", ofFile(func(i *idem.BoltInfo) float64 { return float64(i.Records) })},
	{"idem_records_size_bytes", MetricGauge, "", "Total size of the records.", ofFile(func(i *idem.BoltInfo) float64 { return float64(i.RecordBytes) })},
	{"idem_store_time_ahead_seconds", MetricGauge, "", "How far the store's time is ahead of the clock, which was set back then.", ofFile(func(i *idem.BoltInfo) float64 { return i.Ahead.Seconds() })},
	{"idem_store_warnings", MetricGauge, "", "Warnings about the store: idemctl info shows them.", ofFile(func(i *idem.BoltInfo) float64 { return float64(len(i.Warnings)) })},
	{"idem_outbox_waiting_events", MetricGauge, "bucket", "Events that are not yet published.", ofOutboxes(func(s *OutboxStats) float64 { return float64(s.Waiting) })},
	{"idem_outbox_lag_seconds", MetricGauge, "bucket", "Age of the oldest waiting event, or 0.", ofOutboxes(func(s *OutboxStats) float64 {
		if s.LagMS == nil {
			return 0
		}
		return float64(*s.LagMS) / 1000
	})},
	{"idem_outbox_parked_events", MetricGauge, "bucket", "Events parked after a permanent publishing failure, or repeated ones.", ofOutboxes(func(s *OutboxStats) float64 { return float64(s.Parked) })},
	{"idem_outbox_published_events_total", MetricCounter, "bucket", "Events that were published.", ofOutboxes(func(s *OutboxStats) float64 { return float64(s.Published) })},
	{"idem_outbox_failed_attempts_total", MetricCounter, "bucket", "Failed attempts to publish an event.", ofOutboxes(func(s *OutboxStats) float64 { return float64(s.FailedAttempts) })},
	{"idem_cache_hits_total", MetricCounter, "", "Finished records that were read from the cache.", ofCache(func(i *idem.BoltInfo) int64 { return i.CacheHits })},
	{"idem_cache_misses_total", MetricCounter, "", "Finished records that the cache lacked.", ofCache(func(i *idem.BoltInfo) int64 { return i.CacheMisses })},
	{"idem_cache_used_bytes", MetricGauge, "", "Estimated size of the cached records.", ofCache(func(i *idem.BoltInfo) int64 { return i.CacheUsedBytes })},
}

// All returns every metric that there is, in the order in which they are written. Those of which nothing is known have no
// samples. The number of samples does not depend on keys, scopes or paths: the only labels are the outcome of a
// call, the reason for which a key was refused and the bucket of an outbox.
func (m *Metrics) All() []Metric {
	all := make([]Metric, len(metrics))
	for i, d := range metrics {
		all[i] = Metric{Name: d.name, Kind: d.kind, Help: d.help, Label: d.label, Samples: d.samples(m)}
	}
	return all
}

func one(v float64) []Sample { return []Sample{{Value: v}} }

func timestamp(t time.Time) []Sample {
	if t.IsZero() {
		return nil
	}
	return one(float64(t.UnixMilli()) / 1000)
}

func counted(f func(*idem.Counters) []Sample) func(*Metrics) []Sample {
	return func(m *Metrics) []Sample {
		if m.Counters == nil {
			return nil
		}
		return f(m.Counters)
	}
}

func surveyed(f func(*Interrupted) []Sample) func(*Metrics) []Sample {
	return func(m *Metrics) []Sample {
		if m.Interrupted == nil {
			return nil
		}
		if m.Info == nil {
			return f(m.Interrupted)
		}
		return f(Attempts{Interrupted: m.Interrupted}.converted(shown.OffsetOf(m.Info)).Interrupted)
	}
}

func ofFile(f func(*idem.BoltInfo) float64) func(*Metrics) []Sample {
	return func(m *Metrics) []Sample {
		if m.Info == nil {
			return nil
		}
		return one(f(m.Info))
	}
}

// ofCache reports zeroes only for a running guard. A file at rest has no cache to report on.
func ofCache(f func(*idem.BoltInfo) int64) func(*Metrics) []Sample {
	return func(m *Metrics) []Sample {
		if m.Info == nil || m.Counters == nil && m.Info.CacheMisses == 0 {
			return nil
		}
		return one(float64(f(m.Info)))
	}
}

func ofOutboxes(f func(*OutboxStats) float64) func(*Metrics) []Sample {
	return func(m *Metrics) (samples []Sample) {
		for i := range m.Outboxes {
			name := m.Outboxes[i].Bucket
			if !utf8.ValidString(name) {
				name = strconv.Quote(name) // two of them stay two
			}
			samples = append(samples, Sample{Label: name, Value: f(&m.Outboxes[i])})
		}
		return samples
	}
}

func outcomes(c *idem.Counters) (samples []Sample) {
	for _, kind := range idem.EventKinds() {
		if kind != idem.EventExpired { // which is about no call
			samples = append(samples, Sample{Label: kind.String(), Value: float64(c.Of(kind))})
		}
	}
	return samples
}

func reasons(c *idem.Counters) (samples []Sample) {
	for _, reason := range idem.RejectReasons() {
		samples = append(samples, Sample{Label: string(reason), Value: float64(c.RejectedBy[reason])})
	}
	return samples
}

// durations has three buckets for each power of ten: of those that are counted, the bounds of 1, 2.5 and 5.
func durations(c *idem.Counters) []Sample {
	const least, most = time.Millisecond, 10_000 * time.Second
	s, sum := Sample{Value: c.RanTotal.Seconds()}, uint64(0)
	for i, bound := range idem.DurationBounds() {
		sum += c.Ran[bound]
		if step := i % 10; bound >= least && bound <= most && (step == 0 || step == 4 || step == 7) {
			s.Buckets = append(s.Buckets, Bucket{bound.Seconds(), sum})
		}
	}
	s.Buckets = append(s.Buckets, Bucket{math.Inf(1), sum})
	return []Sample{s}
}

// Metrics returns what v1/metrics tells. What the store cannot tell just now is left out, since the counters say whether
// calls fail. Attempts that others make through the API, such as idemctl run, are in progress for the handler that they use only.
func (h *Handler) Metrics(ctx context.Context) Metrics {
	counters, running := h.guard.Counters(), len(h.running(ctx))
	m := Metrics{Counters: &counters, InProgress: &running, Interrupted: h.survey.latest()}
	if s, ok := capability.As[capability.Informer](h.guard.Store()); ok {
		if info, err := s.Info(ctx); err == nil {
			m.Info = &info
		}
	}
	if o, ok := Internal.OutboxesOf(h.guard.Store()); ok {
		if stats, err := o.OutboxStats(ctx); err == nil {
			m.Outboxes = stats
		}
	}
	return m
}
