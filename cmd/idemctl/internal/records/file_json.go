package records

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/inspect/walltime"
)

// FileJSON describes a store's file in the JSON of info, stats and report.
type FileJSON struct {
	idem.BoltInfo
	Held       bool           `json:"held"`
	Holder     *admin.Process `json:"holder"`
	AheadMS    int64          `json:"ahead_ms"`    // superseded by ahead_ns
	GraceUntil *string        `json:"grace_until"` // null where BoltInfo omits it
}

// NewFileJSON describes a file. holder is the service that has it open, or nil.
func NewFileJSON(info idem.BoltInfo, holder *admin.Process) FileJSON {
	info = walltime.Of(&info).Info(info)
	return FileJSON{info, holder != nil, holder, info.Ahead.Milliseconds(), admin.Time(info.GraceUntil)}
}

// Holder returns the service through which s is reached, or nil if idemctl opened the file itself.
func Holder(s app.Store) *admin.Process {
	client, ok := s.(*admin.Client)
	if !ok {
		return nil
	}
	service := client.Service()
	return &service
}
