package keylist

import (
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
)

// The fields of a row.
const (
	fieldKey = iota
	fieldBody
	fieldStatus
	fieldCode
	fieldCreated
	fieldExpires
	fieldTenant
	fieldCount
)

// values is the text of a row's fields; NULL is empty.
type values [fieldCount]string

var fieldNames = values{"key", "body", "status", "code", "created", "expires", "tenant"}

// aliases ranks the normalized column names of each field. The highest rank wins; a tie is an error.
var aliases = [fieldCount]map[string]int{
	fieldKey:     {"idempotencykey": 2, "idempotentkey": 2, "idemkey": 2, "key": 1, "id": 1, "eventid": 1, "messageid": 1, "requestid": 1},
	fieldBody:    {"responsebody": 2, "response": 1, "result": 1, "body": 1},
	fieldStatus:  {"status": 1, "state": 1},
	fieldCode:    {"responsecode": 1, "responsestatus": 1, "statuscode": 1, "httpstatus": 1},
	fieldCreated: {"createdat": 1, "created": 1, "createtime": 1},
	fieldExpires: {"expiresat": 1, "expires": 1, "expireat": 1, "expiretime": 1, "expiry": 1, "expiration": 1},
	fieldTenant:  {"tenant": 1, "tenantid": 1},
}

// rank is positive if a column with the normalized name can hold field f.
func (p *parser) rank(f int, name string) int {
	switch _, chosen := p.Columns[fieldNames[f]]; {
	case name == "", f == fieldTenant && p.TenantScope == nil:
		return 0
	case p.named[f] == name:
		return 1
	case chosen, p.named[f] != "", slices.Contains(p.named[:], name):
		return 0
	}
	return aliases[f][name]
}

// match returns the index of each field's column, or -1, and notes which columns the rows have.
func (p *parser) match(names []string) (columns [fieldCount]int, err error) {
	normal := make([]string, len(names))
	for i, name := range names {
		normal[i] = sheet.Normalize(name)
	}
	for f, field := range fieldNames {
		best, rival := 0, ""
		columns[f] = -1
		for i, name := range normal {
			if rank := p.rank(f, name); rank > best {
				columns[f], best, rival = i, rank, ""
			} else if rank == best && rank > 0 {
				rival = names[i]
			}
		}
		if rival != "" {
			return columns, fmt.Errorf("both %.40q and %.40q could be the %s: choose with --column %[3]s=NAME%s",
				names[columns[f]], rival, field, ignoreHint(f))
		}
	}
	p.hasOutcome = columns[fieldStatus] >= 0 || columns[fieldCode] >= 0
	p.sources, p.clues = values{}, p.clues[:0]
	for i, name := range names {
		if f := slices.Index(columns[:], i); f >= 0 {
			p.sources[f] = strings.TrimSpace(name)
			continue
		}
		if role := roleOf(normal[i]); role != 0 {
			p.clues = append(p.clues, clue{index: i, name: strings.TrimSpace(name), role: role})
		}
	}
	p.guess.hasColumns = p.guess.hasColumns || len(names) > 1
	return columns, nil
}

// ignoreHint ends an error about the column of an optional field, whose name may be a coincidence.
func ignoreHint(f int) string {
	if f == fieldKey || f == fieldTenant {
		return ""
	}
	return "; to ignore an unrelated column, pass --column " + fieldNames[f] + "="
}

// describe lists the columns that are used and ignored.
func describe(names []string, columns [fieldCount]int) string {
	var used, ignored []string
	for i, name := range names {
		if f := slices.Index(columns[:], i); f >= 0 {
			used = append(used, fieldNames[f]+"="+name)
		} else if !sheet.IsBlank(name) {
			ignored = append(ignored, name)
		}
	}
	if ignored == nil {
		return strings.Join(used, ", ")
	}
	return strings.Join(used, ", ") + "; ignoring " + strings.Join(ignored, ", ")
}
