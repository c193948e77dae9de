package placeholder

import "strings"

// Column is one mention of a column. Whether it is one can depend on the table, so the table's reader supplies its text.
type Column struct {
	Name  string // the text between the braces, with any modifier
	Use   Use
	Exact bool // only a column with precisely this name is meant
}

// Use is what a template does with a column.
type Use int

// The uses of a column.
const (
	Required  Use = iota
	InKey         // required, and part of the key
	Optional      // the braces stay as they are if there is no such column
	Forbidden     // the braces are in code, and stay; if there is such a column, the command is ambiguous
)

var (
	// columnName excludes the punctuation of JSON, globs and code, and a space at either end.
	columnName = pattern(`^_*[\pL\pN](?:(?:[^"'=;:$|\\*,\n]|, )*[^"'=;:$|\\*,\s])?$`)
	count      = pattern(`^\d+$`)
	// otherSyntax matches what precedes the braces in ${HOME}, curl's %{http_code}, git's ^{commit} and the class \p{L}.
	otherSyntax = pattern(`(?:[$%^]|\\[pPx])$`)
)

// column decides whether braces in a command for rows name a column.
func (p *Parser) column(s spot) piece {
	isName := columnName().MatchString(s.name)
	c := Column{Name: s.name, Exact: !isName || s.follows("$") && s.name == strings.ToUpper(s.name)}
	switch inCode := s.role == script || s.role == source; {
	case s.follows("$") && (inCode || s.role == pasted):
		return piece{}
	case inCode, s.doubled():
		c.Use = Forbidden
		p.add(c)
		return piece{}
	case !isName, otherSyntax().MatchString(s.before), s.role != plain && s.isCode():
		c.Use = Optional
	case s.before != "" && (count().MatchString(s.name) || s.role == search && (s.follows("@") || len(s.name) == 1)): // a{2}, @{u}, /a/{p}
		c.Use = Optional
	}
	return p.add(c)
}

func (p *Parser) add(c Column) piece {
	p.Columns = append(p.Columns, c)
	return piece{kind: oneValue, index: len(p.Columns) - 1}
}

// Key parses the template of a row's key, in which all braces name columns.
func (p *Parser) Key(text string) (Template, error) {
	var w word
	done := 0
	for _, at := range braces().FindAllStringIndex(text, -1) {
		name := text[at[0]+1 : at[1]-1]
		if base, _ := CutModifier(name); base == "" || name == "#" || name == "%" {
			return nil, mistake("--key '{id}'", "{%s} cannot identify a row: name a column", name)
		}
		w, done = append(w, piece{text: text[done:at[0]]}, p.add(Column{Name: name, Use: InKey})), at[1]
	}
	if strings.Contains(text[done:], "{") {
		return nil, mistake("--key '{first name}'", "%q lacks a closing brace: if the name has spaces, quote it", text)
	}
	if w == nil {
		return nil, mistake("--key '{"+strings.Trim(text, "{}")+"}'", "%q is the same for every row: put the name of a column in braces", text)
	}
	return Template{append(w, piece{text: text[done:]})}, nil
}

// LoneName returns the first argument of a command that would be a column if the list were a table, or "".
func LoneName(args []string) string {
	p := Parser{}
	roles := rolesOf(args)
	for i, arg := range args {
		if w, _ := p.word(arg, roles[i]); len(w) == 3 && w[1].text == arg && w[1].kind == oneValue {
			if c := p.Columns[w[1].index]; c.Use == Required && !supported().MatchString(arg) {
				return arg
			}
		}
	}
	return ""
}
