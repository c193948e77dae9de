package records

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/platform/proc"
)

// FileJSON describes a store's file in the JSON of info, stats and report.
type FileJSON struct {
	idem.BoltInfo
	Held       bool           `json:"held"`
	Holder     *admin.Process `json:"holder"`
	GraceUntil *string        `json:"grace_until"` // null where BoltInfo omits it
}

// NewFileJSON describes a file. holder is the service that has it open, or nil.
func NewFileJSON(info idem.BoltInfo, holder *admin.Process) FileJSON {
	info = shown.OffsetOf(&info).Info(info)
	known := holder
	if holder != nil && holder.PID == 0 {
		known = nil
	}
	return FileJSON{info, holder != nil, known, admin.Time(info.GraceUntil)}
}

// Holder returns the process that holds the store, or nil if idemctl has locked the file itself. Its PID is 0 if it is unknown.
func Holder(s app.Store) *admin.Process {
	if file, ok := s.(*idem.BoltStore); ok && app.IsHeld(s) {
		pid, _ := proc.LockHolder(file.Path())
		return &admin.Process{PID: pid, Command: proc.PrintableCommand(pid)}
	}
	client, ok := s.(*admin.Client)
	if !ok {
		return nil
	}
	service := client.Service()
	return &service
}
