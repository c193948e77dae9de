package capability

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
)

// DescribeServer adds the warnings and notes of the server behind store, if there is one.
func DescribeServer(ctx context.Context, store idem.Store, info *idem.BoltInfo) {
	if s, ok := As[Warner](store); ok {
		Warn(info, naming.CodeServer, s.Warnings(ctx)...)
	}
	if s, ok := As[inspected](store); ok && s.Unfit() {
		Warn(info, naming.CodeUnfit, "The records can be read, but no work can run on this server")
	}
	if s, ok := As[noter](store); ok {
		Note(info, naming.CodeFailover, s.Notes(ctx)...)
	}
}

// Warn adds warnings with the given code.
func Warn(info *idem.BoltInfo, code string, texts ...string) { add(info, &info.Warnings, code, texts) }

// Note adds notes with the given code.
func Note(info *idem.BoltInfo, code string, texts ...string) { add(info, &info.Notes, code, texts) }

func add(info *idem.BoltInfo, list *[]string, code string, texts []string) {
	if info.Codes == nil {
		info.Codes = map[string]string{}
	}
	for _, text := range texts {
		*list, info.Codes[text] = append(*list, text), code
	}
}
