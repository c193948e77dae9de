package keylist

import (
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
)

// The doubts that only an import has.
const (
	doubtKey       doubt.Kind = "key"       // the guessed key column may be the wrong one
	doubtStatus    doubt.Kind = "status"    // an ignored column suggests unfinished work
	doubtNoStatus  doubt.Kind = "no-status" // only some rows have a status
	doubtRetry     doubt.Kind = "retry"     // an HTTP status asks for a retry
	doubtTimeout   doubt.Kind = "timeout"   // an HTTP status leaves the outcome unknown
	doubtRequest   doubt.Kind = "body"      // the guessed result may be the request
	doubtDecorated doubt.Kind = "decorated" // a key is spelled as in a spreadsheet or a statement
	doubtUUID      doubt.Kind = "uuid"      // a UUID has capitals
	doubtZone      doubt.Kind = "zone"      // an expiry has no time zone
	doubtExpired   doubt.Kind = "expired"   // every key has expired
	doubtTable     doubt.Kind = "table"     // a table is read as a list
)

// DoubtKinds returns the kinds that Check reports in addition to those of package doubt.
func DoubtKinds() []doubt.Kind {
	return []doubt.Kind{
		doubtKey, doubtStatus, doubtNoStatus, doubtRetry, doubtTimeout, doubtRequest,
		doubtDecorated, doubtUUID, doubtZone, doubtExpired, doubtTable,
	}
}

// raise reports a doubt about the current row.
func (p *parser) raise(kind doubt.Kind, cause, fix string) {
	p.report.Add(doubt.Doubt{Kind: kind, Line: p.line, Cause: cause, Fix: fix})
}

// rowSample is the first lines that have a doubt which only the whole file can confirm or describe.
type rowSample []int

func (s *rowSample) add(line int) {
	if len(*s) <= doubt.NamedLines { // one more shows that not all are named
		*s = append(*s, line)
	}
}

// raise reports the same doubt about each line.
func (s *rowSample) raise(to *doubt.Report, kind doubt.Kind, cause, fix string) {
	for _, line := range *s {
		to.Add(doubt.Doubt{Kind: kind, Line: line, Cause: cause, Fix: fix})
	}
}

// doubtFile reports what the rows show together.
func (p *parser) doubtFile() {
	if cause, fix := p.guess.verdict(); cause != "" {
		p.report.Add(doubt.Doubt{Kind: doubtKey, Line: p.guess.line, Cause: cause, Fix: fix})
	}
	p.unfinished.raise(&p.report)
	if p.sawOutcome {
		p.withoutOutcome.raise(&p.report, doubtNoStatus,
			"the row would be imported as completed, but unlike other rows it has no status",
			`add one, or write "status":null for an unknown outcome`)
	}
	if !p.sawUnexpired {
		p.expired.raise(&p.report, doubtExpired,
			"every key has expired, so all would be skipped and could run again",
			"pass --retention to keep them, or --column expires= if the date is not that of the key")
	}
}
