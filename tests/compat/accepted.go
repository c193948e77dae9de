package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const acceptedFile = "tests/compat/accepted.txt"

// A difference is something that a release does and the working tree does not.
type difference struct {
	name   string // one line, the same in every run
	detail string // output of the failed test
}

// An accepted difference is a line of acceptedFile.
type accepted struct {
	line     int
	releases []string
	pattern  *regexp.Regexp // matches whole names
}

var acceptedLine = regexp.MustCompile(`^(\S+) +(.+?) => (corrected|conflict): (.+)$`)

// parseAccepted reads acceptedFile. guide is docs/upgrading.md, in which every conflict must have a heading.
func parseAccepted(text, guide string, releases []string) (known []accepted, err error) {
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		invalid := func(why string) error { return fmt.Errorf("%s:%d: %s", acceptedFile, i+1, why) }
		m := acceptedLine.FindStringSubmatch(line)
		if m == nil {
			return nil, invalid(`write "RELEASES PATTERN => corrected: REASON" or "RELEASES PATTERN => conflict: HEADING"`)
		}
		a := accepted{line: i + 1, releases: strings.Split(m[1], ",")}
		if a.pattern, err = regexp.Compile("^(?:" + m[2] + ")$"); err != nil {
			return nil, invalid(err.Error())
		}
		if slices.ContainsFunc(a.releases, func(commit string) bool { return !slices.Contains(releases, commit) }) {
			return nil, invalid(m[1] + " names a commit that is not in .ci/releases")
		}
		if m[3] == "conflict" {
			if slices.Contains(a.releases, releases[len(releases)-1]) {
				return nil, invalid("the newest release wins every conflict: restore its behaviour")
			}
			if !strings.Contains(guide, "# "+m[4]+"\n") {
				return nil, invalid(fmt.Sprintf("docs/upgrading.md has no heading %q", m[4]))
			}
		}
		known = append(known, a)
	}
	return known, nil
}

// judge returns the differences from a release that are not accepted. If the slow tests ran too, it adds the accepted ones that do not occur.
func judge(commit string, found []difference, known []accepted, complete bool) (problems []string) {
	open := slices.Clone(found)
	for _, a := range known {
		if !slices.Contains(a.releases, commit) {
			continue
		}
		matches := func(d difference) bool { return a.pattern.MatchString(d.name) }
		if complete && !slices.ContainsFunc(found, matches) {
			problems = append(problems, fmt.Sprintf("%s:%d: %s has no such difference: remove it", acceptedFile, a.line, commit))
		}
		open = slices.DeleteFunc(open, matches)
	}
	for _, d := range open {
		problems = append(problems, strings.TrimSpace(commit+" "+d.name+"\n"+d.detail))
	}
	return problems
}
