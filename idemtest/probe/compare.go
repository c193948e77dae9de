package probe

import (
	"bytes"
	"encoding/json"
	"maps"
	"mime"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// described are the headers that belong to a result: a client that lost the first answer needs them from the repeat.
var described = []string{"Content-Type", "Content-Language", "Content-Location", "Etag", "Link", "Location"}

// volatile are, without case, dashes and underscores, names of JSON members that tell of one answer, not of the work.
var volatile = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(x?(request|trace|span|correlation)ids?|traceparent|nonce|now|date|time|timestamp|servertime|servedat|elapsed|took|duration|latency)(ms|us|ns)?$`)
})

// changes is how an answer differs from another one to the same request.
type changes struct {
	lost    []string // what the other one lacks: headers, or the body
	headers []string // with other values
	members []string // of a JSON body, as /id
	body    bool     // in a way that no member tells
}

func (c changes) none() bool { return len(c.lost) == 0 && !c.content() }

// content reports whether it differs in what it says.
func (c changes) content() bool { return len(c.headers)+len(c.members) > 0 || c.body }

// names lists what says something else, for people.
func (c changes) names() string {
	var names []string
	for _, name := range c.headers {
		names = append(names, "header "+name)
	}
	names = append(names, c.members...)
	if c.body {
		names = append(names, "the body")
	}
	return list(names)
}

// compare returns how b differs from a, apart from the status and from what differs in every answer.
func (p *prober) compare(a, b answer) changes {
	var c changes
	for _, name := range described {
		if p.ignored(name) {
			continue
		}
		switch x, y := a.header.Get(name), b.header.Get(name); {
		case x != "" && y == "":
			c.lost = append(c.lost, "header "+name)
		case strings.TrimPrefix(x, "W/") != strings.TrimPrefix(y, "W/"):
			c.headers = append(c.headers, name)
		}
	}
	if len(a.body) > 0 && len(b.body) == 0 {
		c.lost = append(c.lost, "body")
		return c
	}
	if bytes.Equal(a.body, b.body) || isPage(a) && isPage(b) { // a page may have a token against forgery
		return c
	}
	if min(len(a.body), len(b.body)) > mostBody { // truncated JSON cannot be compared field by field
		return c
	}
	x, ok := decode(a.body)
	y, also := decode(b.body)
	if !ok || !also {
		c.body = true
		return c
	}
	differing := make(map[string]bool)
	p.walk(x, y, "", differing)
	c.members = slices.Sorted(maps.Keys(differing))
	return c
}

// replacing returns the response with one text replaced by another in its body and headers.
func (a answer) replacing(from, to string) answer {
	a.body, a.header = bytes.ReplaceAll(a.body, []byte(from), []byte(to)), replaceIn(a.header, from, to)
	return a
}

func isPage(a answer) bool {
	kind, _, _ := mime.ParseMediaType(a.header.Get("Content-Type"))
	return kind == "text/html"
}

func decode(body []byte) (any, bool) {
	var v any
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	err := d.Decode(&v)
	return v, err == nil && !d.More()
}

// walk collects the paths of the members in which two JSON values differ.
func (p *prober) walk(a, b any, path string, differing map[string]bool) {
	x, ok := a.(map[string]any)
	y, also := b.(map[string]any)
	if ok && also {
		for name := range union(x, y) {
			if !p.ignored(name) {
				p.walk(x[name], y[name], path+"/"+shown(name), differing)
			}
		}
		return
	}
	xs, ok := a.([]any)
	ys, also := b.([]any)
	if ok && also && len(xs) == len(ys) {
		for i := range xs {
			p.walk(xs[i], ys[i], path+"/"+strconv.Itoa(i), differing)
		}
		return
	}
	if !reflect.DeepEqual(a, b) {
		if path == "" {
			path = "/"
		}
		differing[path] = true
	}
}

func union(x, y map[string]any) map[string]any {
	all := maps.Clone(x)
	maps.Copy(all, y)
	return all
}

var identifier = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]{0,63}$`)
})

// shown is the name of a member if it can be told from content, such as an address that something is listed under.
func shown(name string) string {
	if identifier().MatchString(name) {
		return name
	}
	return "…"
}

// ignored reports whether a header or a member may differ.
func (p *prober) ignored(name string) bool {
	folded := strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name))
	return volatile().MatchString(folded) || slices.ContainsFunc(p.config.Ignore, func(own string) bool { return strings.EqualFold(own, name) })
}

// mostNames is how many are listed.
const mostNames = 4

func list(names []string) string {
	if len(names) > mostNames {
		names = append(slices.Clone(names[:mostNames]), "…")
	}
	return strings.Join(names, ", ")
}

// saysReplayed reports whether the service marks an answer as one that it has given before.
func saysReplayed(h http.Header) bool {
	return strings.EqualFold(h.Get("Idempotent-Replayed"), "true") || strings.EqualFold(h.Get("Idempotency-Status"), "replayed")
}
