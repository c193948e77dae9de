package idemhttp_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/idembolt/idem/idemhttp"
)

// listed is a request, and the lists of its route.
type listed struct{ compare, ignore, query, body string }

func (l listed) options(webhook bool) options {
	opts := options{idemhttp.CompareFields(strings.Fields(l.compare)...), idemhttp.IgnoreFields(strings.Fields(l.ignore)...)}
	if webhook {
		opts = append(opts, idemhttp.Webhook(nil))
	}
	return opts
}

func TestListHidesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	const replays, rejected = idemhttp.StatusReplayed, idemhttp.StatusMismatch
	for name, c := range map[string]struct {
		first, second listed
		api, webhook  idemhttp.Status
	}{
		"other query":       {listed{"n", "", "s=a", "n=1"}, listed{"n", "", "s=b", "n=1"}, rejected, rejected},
		"query appears":     {listed{"n", "", "", "n=1"}, listed{"n", "", "s=b", "n=1"}, rejected, rejected},
		"query disappears":  {listed{"n", "", "s=a", "n=1"}, listed{"n", "", "", "n=1"}, rejected, rejected},
		"signed query":      {listed{"n", "query:s", "s=a", "n=1"}, listed{"n", "query:s", "s=b", "n=1&t=2"}, replays, replays},
		"query is ignored":  {listed{"n", "", "s=a", "n=1"}, listed{"n", "query:*", "s=b", "n=1"}, replays, replays},
		"named parameter":   {listed{"n query:p", "", "s=a", "n=1"}, listed{"n query:p", "", "s=b", "n=1"}, replays, replays},
		"only a parameter":  {listed{"n query:p", "", "p=1", "t=1"}, listed{"n query:p", "", "p=1", "t=2"}, replays, replays},
		"empty list":        {listed{"", "", "s=a", "n=1"}, listed{"", "", "s=b", "n=2"}, replays, replays},
		"misspelled":        {listed{"x", "", "", "n=1"}, listed{"x", "", "", "n=2"}, rejected, rejected},
		"misspelled, JSON":  {listed{"a.x", "t", "", `{"a":{"n":1}}`}, listed{"a.x", "t", "", `{"a":{"n":2}}`}, rejected, rejected},
		"absent parameter":  {listed{"query:x", "", "s=a", "n=1"}, listed{"query:x", "", "s=b", "n=1"}, rejected, rejected},
		"first is empty":    {listed{"x", "", "", ""}, listed{"x", "", "", "n=2"}, rejected, rejected},
		"field appears":     {listed{"x", "", "", "n=1"}, listed{"x", "", "", "n=1&x=1"}, rejected, rejected},
		"field disappears":  {listed{"x", "", "", "n=1&x=1"}, listed{"x", "", "", "n=1"}, rejected, rejected},
		"ignored timestamp": {listed{"x", "t", "", "n=1&t=1"}, listed{"x", "t", "", "n=1&t=2"}, replays, replays},
		"ignored later":     {listed{"x", "", "", "n=1&t=1"}, listed{"x", "t", "", "n=1&t=2"}, rejected, replays},
		"id is listed":      {listed{"x", "", "", "n=1&t=1"}, listed{"x n", "", "", "n=1&t=2"}, rejected, replays},

		// These first requests leave the fingerprints that releases stored under the second list.
		"old record":            {listed{"n query:x", "", "s=a", "n=1"}, listed{"n", "", "s=a", "n=1"}, replays, replays},
		"old record, other sum": {listed{"n query:x", "", "s=a", "n=1"}, listed{"n", "", "s=a", "n=2"}, rejected, rejected},
		"old empty selection":   {listed{"n query:x", "n", "s=a", "n=1"}, listed{"x", "", "s=a", "n=1"}, replays, replays},
	} {
		for webhook, want := range map[bool]idemhttp.Status{false: c.api, true: c.webhook} {
			g := newGuard(t)
			send := func(l listed) idemhttp.Status {
				return deliver(protect(t, g, echoEvent, l.options(webhook)...), "/?"+l.query, l.body, idemhttp.HeaderKey, "k").said()
			}
			assert.Equal(t, idemhttp.StatusExecuted, send(c.first), name)
			assert.Equal(t, replays, send(c.first), name)
			assert.Equal(t, want, send(c.second), "%s, webhook: %t", name, webhook)
		}
	}
}
