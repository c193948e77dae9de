package proxy

import (
	"net/url"
	"strings"
	"unicode"
)

// shape is the path of a route, for comparisons that http.ServeMux does not make.
type shape struct {
	segments []string // as the route spells them; anySegment for a wildcard
	rest     bool     // any further segments match
}

const anySegment = "{}"

// shapeOf takes a valid pattern.
func shapeOf(pattern string) shape {
	translated, _ := muxPattern(pattern)
	_, path := splitPattern(translated)
	var s shape
	for segment := range strings.SplitSeq(path, "/") {
		switch {
		case segment == "", strings.HasSuffix(segment, "...}"):
			s.rest = true
		case segment == "{$}":
		case segment[0] == '{':
			s.segments = append(s.segments, anySegment)
		default:
			s.segments = append(s.segments, segment)
		}
	}
	return s
}

// escapedAlike reports whether a path that matches the route escapes its literal segments as the route or a URL
// library does. Routers that compare escaped paths send /%73lack elsewhere than /slack.
func (s shape) escapedAlike(path string) bool {
	if !strings.Contains(path, "%") {
		return true
	}
	sent := strings.Split(path, "/")[1:]
	for i, own := range s.segments {
		if own == anySegment || !strings.Contains(sent[i], "%") {
			continue
		}
		if !strings.EqualFold(sent[i], own) && !strings.EqualFold(sent[i], (&url.URL{Path: own}).EscapedPath()) {
			return false
		}
	}
	return true
}

// resembles reports whether a lenient router could match the segments of a reading to the route. It ignores case and a
// format at the end, such as .json.
func (s shape) resembles(reading []string) bool {
	if len(reading) < len(s.segments) || len(reading) > len(s.segments) && !s.rest {
		return false
	}
	for i, own := range s.segments {
		own, sent := strings.ToLower(unescapeAll(own)), strings.ToLower(unescapeAll(reading[i]))
		if own != anySegment && sent != own && (i < len(reading)-1 || !strings.HasPrefix(sent, own+".")) {
			return false
		}
	}
	return true
}

// covers reports whether every path of the other route resembles this one.
func (s shape) covers(other shape) bool {
	return s.resembles(other.segments) && (s.rest || !other.rest)
}

// readings returns the segments that services may see in an escaped path: they split it before or after decoding, and
// may resolve dots.
func readings(path string) [][]string {
	all := [][]string{segmentsOf(path, false)}
	if strings.ContainsAny(path, `%\.`) {
		decoded := strings.ReplaceAll(unescapeAll(path), `\`, "/")
		all = append(all, segmentsOf(path, true), segmentsOf(decoded, false), segmentsOf(decoded, true))
	}
	return all
}

// segmentsOf splits a path, without parameters, padding and empty segments.
func segmentsOf(path string, resolveDots bool) []string {
	var segments []string
	for s := range strings.SplitSeq(path, "/") {
		if s = unescapeAll(s); strings.ContainsAny(s, ";?#\x00") {
			s = s[:strings.IndexAny(s, ";?#\x00")]
		}
		switch s = strings.TrimFunc(s, unicode.IsSpace); {
		case s == "", resolveDots && s == ".":
		case resolveDots && s == "..":
			segments = segments[:max(len(segments)-1, 0)]
		default:
			segments = append(segments, s)
		}
	}
	return segments
}

// unescapeAll decodes twice, as a gateway and the service behind it may.
func unescapeAll(text string) string {
	for range 2 {
		if decoded, err := url.PathUnescape(text); err == nil {
			text = decoded
		}
	}
	return text
}
