package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	acceptedFile   = "tests/compat/accepted.txt"
	guideFile      = "docs/upgrading.md"
	olderGuideFile = "docs/upgrading-older.md"
	guideName      = "the upgrade guide (" + guideFile + " and " + olderGuideFile + ")"
)

// A difference is something that a release does and the working tree does not.
type difference struct {
	name    string // a lost fact, or a test
	failure string // one way in which that test failed, on one line; empty for a fact
	detail  string // output of the failed test
}

// String returns the difference as a line of acceptedFile must match it.
func (d difference) String() string {
	if d.failure == "" {
		return d.name
	}
	return d.name + " :: " + d.failure
}

// An accepted difference is a line of acceptedFile.
type accepted struct {
	line          int
	releases      []string
	name, failure *regexp.Regexp // they match whole texts
}

func (a accepted) matches(d difference) bool {
	return a.name.MatchString(d.name) && a.failure.MatchString(d.failure)
}

var acceptedLine = regexp.MustCompile(`^(\S+) +(.+?)(?: :: (.+?))? => (corrected|changed|conflict): (.+)$`)

// parseAccepted reads acceptedFile. guide is the text of guideFile and olderGuideFile, which its lines cite.
func parseAccepted(text, guide string, releases []string) (known []accepted, err error) {
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		a, err := parseAcceptedLine(line, guide, releases)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", acceptedFile, i+1, err)
		}
		a.line = i + 1
		known = append(known, a)
	}
	return known, nil
}

func parseAcceptedLine(line, guide string, releases []string) (a accepted, err error) {
	m := acceptedLine.FindStringSubmatch(line)
	if m == nil {
		return a, errors.New(`write "RELEASES NAME :: FAILURE => CATEGORY: TEXT", as the top of the file describes`)
	}
	name, failure, category, text := m[2], m[3], m[4], m[5]
	a.releases = strings.Split(m[1], ",")
	if slices.ContainsFunc(a.releases, func(commit string) bool { return !slices.Contains(releases, commit) }) {
		return a, fmt.Errorf("%s names a commit that is not in .ci/releases", m[1])
	}
	if a.name, err = regexp.Compile("^(?:" + name + ")$"); err != nil {
		return a, err
	}
	if a.failure, err = regexp.Compile("^(?:" + failure + ")$"); err != nil {
		return a, err
	}
	if a.failure.MatchString("any_test.go:1: any failure") || a.failure.MatchString("any failure") {
		return a, errors.New("the pattern matches every failure: name the one that is expected")
	}
	switch category {
	case "conflict":
		if slices.Contains(a.releases, releases[len(releases)-1]) {
			return a, errors.New("the newest release wins every conflict: restore its behaviour")
		}
		_, err = section(guide, text)
	case "changed":
		err = checkCitation(guide, text)
	}
	return a, err
}

// section returns the text under a heading of the guide.
func section(guide, heading string) (string, error) {
	_, rest, found := strings.Cut(guide, "# "+heading+"\n")
	if !found {
		return "", fmt.Errorf("%s has no heading %q", guideName, heading)
	}
	text, _, _ := strings.Cut(rest, "\n#")
	return text, nil
}

// checkCitation returns an error unless citation is a heading of the guide and, in double quotes, words of an entry under it.
func checkCitation(guide, citation string) error {
	heading, words, _ := strings.Cut(citation, `, "`)
	words, quoted := strings.CutSuffix(words, `"`)
	if !quoted || words == "" {
		return fmt.Errorf(`cite the entry in %s: changed: HEADING, "WORDS OF THE ENTRY"`, guideName)
	}
	text, err := section(guide, heading)
	if err == nil && !strings.Contains(oneLine(text), words) {
		return fmt.Errorf("%s has no entry %q under %q", guideName, words, heading)
	}
	return err
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// judge returns the differences from a release that are not accepted. If the slow tests ran too, it adds the accepted ones that do not occur.
func judge(commit string, found []difference, known []accepted, complete bool) (problems []string) {
	open := slices.Clone(found)
	for _, a := range known {
		if !slices.Contains(a.releases, commit) {
			continue
		}
		if complete && !slices.ContainsFunc(found, a.matches) {
			problems = append(problems, fmt.Sprintf("%s:%d: %s has no such difference: remove it", acceptedFile, a.line, commit))
		}
		open = slices.DeleteFunc(open, a.matches)
	}
	for _, d := range open {
		problems = append(problems, strings.TrimSpace(commit+" "+d.String()+"\n"+d.detail))
	}
	return problems
}
