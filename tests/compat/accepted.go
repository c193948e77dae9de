package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	acceptedFile  = "tests/compat/accepted.txt"
	changelogFile = "CHANGELOG.md"
	stepsHeading  = "Upgrade steps"
)

// A difference is something that the baseline does and the working tree does not.
type difference struct {
	name    string // a lost fact, a block of a page, or an Example
	failure string // how the block or Example failed, on one line; empty for a fact
	detail  string // its output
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
	name, failure *regexp.Regexp // they match whole texts
}

func (a accepted) matches(d difference) bool {
	return a.name.MatchString(d.name) && a.failure.MatchString(d.failure)
}

var (
	acceptedLine = regexp.MustCompile(`^(.+?)(?: :: (.+?))? => "(\S.*)"$`)
	heading      = regexp.MustCompile(`^(#+) (.*)`)
)

// parseAccepted reads acceptedFile, whose lines cite the changelog.
func parseAccepted(text, changelog string) (known []accepted, err error) {
	steps := upgradeSteps(changelog)
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		a, err := parseAcceptedLine(line, steps)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", acceptedFile, i+1, err)
		}
		a.line = i + 1
		known = append(known, a)
	}
	return known, nil
}

func parseAcceptedLine(line string, steps []string) (a accepted, err error) {
	m := acceptedLine.FindStringSubmatch(line)
	if m == nil {
		return a, errors.New(`write NAME :: FAILURE => "WORDS OF AN UPGRADE STEP", as the top of the file describes`)
	}
	name, failure, words := m[1], m[2], m[3]
	if a.name, err = regexp.Compile("^(?:" + name + ")$"); err != nil {
		return a, err
	}
	if a.failure, err = regexp.Compile("^(?:" + failure + ")$"); err != nil {
		return a, err
	}
	if a.name.MatchString("any name") || a.name.MatchString("lost: any fact") || a.failure.MatchString("any failure") {
		return a, errors.New("the pattern matches everything: name the difference that is expected")
	}
	if !slices.ContainsFunc(steps, func(step string) bool { return strings.Contains(step, words) }) {
		return a, fmt.Errorf("%s has no entry with %q under %q", changelogFile, words, stepsHeading)
	}
	return a, nil
}

// upgradeSteps returns the list items under stepsHeading and its subheadings, each on one line.
func upgradeSteps(changelog string) (steps []string) {
	level, inItem := 0, false // level is that of stepsHeading, or 0 outside its section
	for line := range strings.Lines(changelog) {
		switch m := heading.FindStringSubmatch(line); {
		case m != nil && oneLine(m[2]) == stepsHeading:
			level, inItem = len(m[1]), false
		case m != nil && len(m[1]) <= level:
			level, inItem = 0, false
		case level > 0 && strings.HasPrefix(line, "- "):
			steps, inItem = append(steps, oneLine(line)), true
		case inItem && (line[0] == ' ' || oneLine(line) == ""):
			steps[len(steps)-1] = oneLine(steps[len(steps)-1] + " " + line)
		default:
			inItem = false
		}
	}
	return steps
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// judge returns the differences that are not accepted, and the accepted ones that do not occur.
func judge(found []difference, known []accepted) (problems []string) {
	open := slices.Clone(found)
	for _, a := range known {
		if !slices.ContainsFunc(found, a.matches) {
			problems = append(problems, fmt.Sprintf("%s:%d: there is no such difference: remove the line", acceptedFile, a.line))
		}
		open = slices.DeleteFunc(open, a.matches)
	}
	for _, d := range open {
		detail := strings.ReplaceAll("\n"+d.detail, "\n", "\n\t")
		problems = append(problems, strings.TrimSpace(d.String()+detail))
	}
	return problems
}
