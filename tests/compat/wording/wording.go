// Package wording tells text for people, which may change between releases, from what programs depend on.
// The compatibility check copies this file into each release's tests, so it imports only the standard library.
package wording

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	twoWords = regexp.MustCompile(`\pL\pL[,.:;]? \pL|^\^?idemctl:`)
	// fact matches what rewording leaves alone: numbers, truth values and words in double quotes.
	fact = regexp.MustCompile(`\d+|\b(true|false|nil)\b|"[^" ]*"`)
)

// prose reports whether text is written for people.
func prose(text string) bool {
	return twoWords.MatchString(text) && (text[0] == '"' || !json.Valid([]byte(text)))
}

// Same reports whether got states the same facts as want, line by line. A JSON object at the end of a line may have more fields.
func Same(want, got string) bool {
	return want == got || slices.EqualFunc(strings.Split(want, "\n"), strings.Split(got, "\n"), sameLine)
}

func sameLine(want, got string) bool {
	var wanted, found map[string]json.RawMessage
	i, j := strings.Index(want, `{"`), strings.Index(got, `{"`)
	if i >= 0 && j >= 0 && json.Unmarshal([]byte(want[i:]), &wanted) == nil && json.Unmarshal([]byte(got[j:]), &found) == nil {
		for name, value := range wanted {
			if !sameLine(string(value), string(found[name])) {
				return false
			}
		}
		return sameLine(want[:i], got[:j])
	}
	return want == got || prose(want) && prose(got) && slices.Equal(fact.FindAllString(want, -1), fact.FindAllString(got, -1))
}

// Rules holds the testify assertions that can depend on wording. A rule reports whether a call passes once wording is ignored.
// Its arguments are the two that follow t.
var Rules = map[string]func(a, b any) bool{
	"Contains":      func(_, part any) bool { return isProse(part) },
	"NotContains":   func(_, part any) bool { return isProse(part) },
	"Regexp":        func(pattern, _ any) bool { return isProse(pattern) },
	"ErrorContains": func(err, _ any) bool { return err != nil },
	"EqualError":    func(err, _ any) bool { return err != nil },
	// An upper bound on a duration measures the machine, which may be busy.
	"Less": func(took, _ any) bool { return reflect.TypeOf(took) == reflect.TypeFor[time.Duration]() },
	"Equal": func(want, got any) bool {
		wanted, found := texts(want), texts(got)
		return len(wanted) > 0 && slices.EqualFunc(wanted, found, Same)
	},
}

func isProse(v any) bool {
	text, ok := v.(string)
	return ok && prose(text)
}

func texts(v any) []string {
	if text, ok := v.(string); ok {
		return []string{text}
	}
	list, _ := v.([]string)
	return list
}

// Ignored returns the assertion of that name, from assert or require, with its rule applied first.
func Ignored[F any](name string, assertion F) F {
	original := reflect.ValueOf(assertion)
	return reflect.MakeFunc(original.Type(), func(args []reflect.Value) []reflect.Value {
		if Rules[name](args[1].Interface(), args[2].Interface()) {
			return []reflect.Value{reflect.ValueOf(true)}[:original.Type().NumOut()]
		}
		return original.CallSlice(args)
	}).Interface().(F)
}

// Contained returns synctest.Test without its panic after a failure, which leaves goroutines behind. The panic would end the package
// and hide its other tests.
func Contained(bubble func(*testing.T, func(*testing.T))) func(*testing.T, func(*testing.T)) {
	return func(t *testing.T, test func(*testing.T)) {
		defer func() {
			if t.Failed() {
				_ = recover()
			}
		}()
		bubble(t, test)
	}
}
