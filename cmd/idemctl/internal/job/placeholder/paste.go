package placeholder

import (
	"slices"
	"strings"
)

const (
	// shellRunners pass their code to a Unix shell.
	shellRunners = "csh flock mksh rsync runuser script sg ssh su tcsh watch"
	sqlClients   = "duckdb mariadb mysql psql sqlite3"
)

// Paste is a place where a value becomes part of code.
type Paste struct {
	Index    int    // among the values that Expand takes
	Modifier string // for Modify
	Program  string // that runs the code
	Shell    bool   // the code is only that of a Unix shell
	Quoted   bool   // single quotes make the value data, unless it ends them
}

// findPastes sets Pastes, and warns about code in which even an ordinary word takes effect.
func (p *Parser) findPastes(args []string, roles []role, t Template, program string, direct bool) {
	shell := among(program, shellRunners)
	for i, arg := range args {
		if shell && roles[i] == pasted && slices.ContainsFunc(strings.Fields(arg), isSQLClient) {
			shell = false
		}
	}
	hold := quotesHold(t, roles, program, direct)
	for i, w := range t {
		if roles[i] != pasted && roles[i] != source {
			continue
		}
		for at, piece := range w {
			// With several lists, {} expands to several arguments.
			quoted := hold && w.inQuotes(at) && (piece.kind == oneValue || p.Lists == 1)
			for index := range max(p.Lists, len(p.Columns)) {
				if piece.kind == allValues || piece.kind == oneValue && piece.index == index {
					p.Pastes = append(p.Pastes, Paste{index, piece.modifier, program, shell, quoted})
				}
			}
		}
	}
	if len(p.Pastes) > 0 && !shell {
		p.warn("%s runs the item as part of its code, where even a plain word takes effect: use only trusted items", program)
	}
}

func isSQLClient(word string) bool { return among(programName(word), sqlClients) }
