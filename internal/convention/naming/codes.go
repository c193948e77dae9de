package naming

// The codes of the warnings and notes in idem.BoltInfo. docs/json.md describes them.
const (
	CodeLoss      = "lost-records"
	CodeWideMode  = "wide-mode"
	CodeClock     = "clock"
	CodeCorrupt   = "corrupt"
	CodeSizeLimit = "size-limit"
	CodeNoJournal = "no-journal"
	CodeServer    = "server"
	CodeUnfit     = "unfit"
	CodeFailover  = "failover"
	CodeMigration = "migration"
)
