package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/charset"
	"github.com/idembolt/idem/internal/platform/disk"
)

// ReadFile is Parse for the file at path.
func ReadFile(path string) (*Config, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return Parse(path, file)
}

// Parse reads a configuration file in YAML, which docs/proxy.md describes. name is its
// path. Up to maxErrors errors are reported, each an *Error with its line, joined.
func Parse(name string, r io.Reader) (*Config, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxFile {
		return nil, fmt.Errorf("%s: the file is larger than 1 MiB", name)
	}
	p := &parser{name: name, config: NewConfig()}
	data = charset.Text(data)
	p.file(data)
	p.errs = append(p.errs, p.config.checkRoutes()...)
	if len(p.errs) == 0 {
		if db := p.config.DB; db != "" && !filepath.IsAbs(db) && !strings.Contains(db, "://") {
			p.config.DB = disk.PathBeside(name, db) // the working directory must not select the store
		}
		return p.config, nil
	}
	conceal(string(data), p.errs)
	slices.SortStableFunc(p.errs, func(a, b error) int { return cmp.Compare(lineOf(a), lineOf(b)) })
	if p.full() {
		p.errs = p.errs[:maxErrors]
		p.wrong(0, errors.New("too many errors: correct these and check again"))
	}
	return nil, errors.Join(p.errs...)
}

func lineOf(err error) int {
	var at *Error
	errors.As(err, &at)
	return at.at.line
}

type parser struct {
	name     string
	config   *Config
	errs     []error
	lastLine int // the last that is not blank
}

func (p *parser) wrong(line int, err error) {
	p.errs = append(p.errs, &Error{place{p.name, line}, err})
}

// full reports whether further errors would not be shown.
func (p *parser) full() bool { return len(p.errs) > maxErrors }

func (p *parser) file(data []byte) {
	if at := bytes.IndexFunc(data, notText); at >= 0 {
		p.wrong(1+bytes.Count(data[:at], []byte("\n")), errors.New("the line is not text in UTF-8"))
		return
	}
	text := bytes.TrimRight(data, " \t\r\n")
	p.lastLine = 1 + bytes.Count(text, []byte("\n")) + bytes.Count(text, []byte("\r")) - bytes.Count(text, []byte("\r\n"))
	var document, second yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	switch err := decoder.Decode(&document); {
	case errors.Is(err, io.EOF): // an empty file
		return
	case err != nil:
		p.refused(err)
		if at := regexp.MustCompile(`(?m)^ *\t[ \t]*[^\s#]|[\x{a0}\x{3000}]`).FindIndex(data); at != nil {
			p.wrong(1+bytes.Count(data[:at[0]], []byte("\n")), errors.New("the line has a tab or a special space: use plain spaces"))
		}
		return
	}
	switch err := decoder.Decode(&second); {
	case err == nil:
		p.wrong(second.Line, errors.New("a second document begins here: write everything into the first"))
	case !errors.Is(err, io.EOF):
		p.refused(err)
	}
	if p.withinLimits(&document) {
		p.sections(document.Content[0])
	}
}

func (p *parser) sections(root *yaml.Node) {
	// The sections are listed for the error about an unknown setting only.
	settings := append(configSettings(), setting[Config]{name: "policies"}, setting[Config]{name: "routes"})
	for _, f := range p.fields("the file", root) {
		switch f.name {
		case "policies":
			for _, policy := range p.fields(f.name, f.value) {
				p.policy(policy)
			}
		case "routes", "route":
			p.routes(f)
		case "config", "check":
			p.wrong(f.line, fmt.Errorf("--%s applies to the file itself: give it on the command line", f.name))
		case "policy":
			p.config.policyAt = place{p.name, f.line}
			fallthrough
		default:
			apply(p, "", f, p.config, settings)
		}
	}
}

func notText(r rune) bool {
	return r == utf8.RuneError || unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r)
}

// field is one of a mapping, and the line of its name.
type field struct {
	name  string
	line  int
	value *yaml.Node
}

// fields returns what a mapping holds, line by line. The library resolves aliases and merged
// mappings. of is what errors call the mapping.
func (p *parser) fields(of string, n *yaml.Node) []field {
	n = resolved(n)
	if n.Kind != yaml.MappingNode {
		if n.ShortTag() != "!!null" {
			p.wrong(n.Line, fmt.Errorf("%s: want lines with NAME: VALUE", of))
		}
		return nil
	}
	var values map[string]yaml.Node
	if err := n.Decode(&values); err != nil {
		p.refused(err)
	}
	lines := make(map[string]int)
	for i := 0; i < len(n.Content); i += 2 {
		lines[n.Content[i].Value] = n.Content[i].Line
	}
	var fields []field
	for name, value := range values {
		fields = append(fields, field{name, cmp.Or(lines[name], value.Line), &value})
	}
	slices.SortFunc(fields, func(a, b field) int {
		return cmp.Or(cmp.Compare(a.line, b.line), strings.Compare(a.name, b.name))
	})
	return fields
}

// refused reports what the library has against the file.
func (p *parser) refused(err error) {
	if list, ok := errors.AsType[*yaml.LoadErrors](err); ok {
		for _, each := range list.Errors {
			p.refusedAt(each)
		}
	} else if one, ok := errors.AsType[*yaml.LoadError](err); ok {
		p.refusedAt(one)
	} else {
		p.wrong(0, err)
	}
}

// refusedAt reports an unfinished quote, name or bracket at the line where it begins. The library
// marks where it gave up, which can be far below, or past the last line.
func (p *parser) refusedAt(err *yaml.LoadError) {
	line, text := min(err.Mark.Line, p.lastLine), err.Message
	switch text {
	case "found unexpected end of stream", "found unexpected document indicator", "could not find expected ':'":
		line = err.ContextMark.Line
	case "did not find expected ',' or ']'", "did not find expected ',' or '}'":
		if line > err.ContextMark.Line {
			text += fmt.Sprintf(" by line %d", line)
		}
		line = err.ContextMark.Line
		text += `: inside [ ] or { }, quote a value that has brackets, as in ["events[0].id"]`
	}
	p.wrong(line, errors.New(text))
}

// apply sets what a field of the file says. A list becomes what it is in flags: a text with
// commas between its parts. What is wrong is reported after prefix.
func apply[T any](p *parser, prefix string, f field, target *T, settings []setting[T]) {
	if p.full() {
		return
	}
	isPair := func(item *yaml.Node) bool { return item.Kind == yaml.MappingNode }
	if n := resolved(f.value); n.Kind == yaml.SequenceNode && slices.ContainsFunc(n.Content, isPair) && hasSetting(settings, f.name) {
		p.wrong(f.line, fmt.Errorf(`%s%s: an item is read as NAME: VALUE: quote it and omit the space, as in "format:json"`, prefix, f.name))
		return
	}
	var value string
	if f.value.Decode(&value) != nil {
		var list []string
		if f.value.Decode(&list) == nil { // otherwise there is no value, which is an error
			value = strings.Join(list, ",")
		}
	}
	if err := set(target, settings, f.name, value); err != nil {
		p.wrong(f.line, fmt.Errorf("%s%w", prefix, err))
	}
}

// routes reads a mapping of patterns to settings, a route in the syntax of --route, or a list of either.
func (p *parser) routes(f field) {
	switch n := resolved(f.value); {
	case p.full(), len(p.config.Routes) > maxRoutes: // checkRoutes reports the latter
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			p.routes(field{f.name, item.Line, item})
		}
	case n.ShortTag() == "!!str":
		r, errs := parseRoute(place{p.name, f.line}, n.Value)
		p.config.Routes, p.errs = append(p.config.Routes, r), append(p.errs, errs...)
	default:
		for _, route := range p.fields(f.name, n) {
			p.route(route)
		}
	}
}

func (p *parser) route(f field) {
	r := Route{at: place{p.name, f.line}, Pattern: f.name}
	prefix := "route " + f.name + ": "
	for _, s := range p.fields("route "+f.name, f.value) {
		if s.name == "success-body" && resolved(s.value).Kind == yaml.SequenceNode { // [accepted] without quotes
			p.wrong(s.line, fmt.Errorf("%ssuccess-body is one string, not a list: quote a body that has brackets", prefix))
		}
		apply(p, prefix, s, &r, routeSettings())
	}
	p.config.Routes = append(p.config.Routes, r)
}

func (p *parser) policy(f field) {
	what := "policy " + f.name
	if _, preset := presets()[f.name]; preset {
		p.wrong(f.line, fmt.Errorf("%s is built in and cannot be defined: choose another name", what))
		return
	}
	policy, before := idem.API, len(p.errs)
	policy.RetryWindow = 0 // only one that the file sets limits the retention
	for _, s := range p.fields(what, f.value) {
		apply(p, what+": ", s, &policy, policySettings())
	}
	if err := checkPolicy(policy); err != nil && len(p.errs) == before {
		p.wrong(f.line, fmt.Errorf("%s: %w", what, err))
	}
	p.config.Policies[f.name] = policy // also if it is wrong: its routes are not
}
