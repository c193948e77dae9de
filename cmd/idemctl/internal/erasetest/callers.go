package erasetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// call uses a key, and describes the answer.
type call func(s *site, id string) string

// caller is one kind of key, with the answers to a duplicate before and after the erasure.
type caller struct {
	id            string
	prepare       func(s *site, id string)
	call          call
	before, after string
}

func callers() []caller {
	const large = "echo $0; seq 300000"
	declined := errors.New("declined " + secret)
	byBody := idemhttp.Webhook(func(_ int, body []byte) bool { return strings.Contains(string(body), secret) })
	return []caller{
		{id: "done", call: function("do", nil), before: "value, secret", after: "not kept"},
		{id: "failed", call: function("do", idem.Permanent(declined)), before: "failed, secret", after: "failed"},
		{id: "resolved", prepare: resolved(false, "--completed"), call: function("do", nil), before: "not kept", after: "not kept"},
		{id: "steps", prepare: resolved(true, "--failed", secret), call: function("do", nil), before: "failed, secret", after: "failed"},
		{id: "released", prepare: resolved(false, "--retry"), call: function("do", nil), before: "value, secret", after: "not kept"},

		{id: "created", call: request("http", 201, 1), before: "201, secret", after: "409 not kept 201"},
		{id: "in-chunks", call: request("http", 200, 100_000), before: "200, secret", after: "409 not kept 200"},
		{id: "declined", call: request("http", 402, 1), before: "402, secret", after: "409 not kept 402"},
		{id: "header-only", call: request("http", 303, 0), before: "303, secret", after: "409 not kept 303"},
		{id: "event", call: request("http", 200, 1, idemhttp.Webhook(nil)), before: "200, secret", after: "200"},

		{id: "printed", call: command("echo $0"), before: "exit 0, secret", after: "exit 77"},
		{id: "large", call: command(large), before: "exit 0, secret", after: "exit 77"},
		{id: "silent", call: command("true"), before: "exit 0", after: "exit 0"},
		{id: "unread", call: command("echo $0", "--silent-replay"), before: "exit 0", after: "exit 0"},
		{id: "allowed", call: command("echo $0", "--allow-incomplete"), before: "exit 0, secret", after: "exit 0"},
		{id: "done-code", call: command("echo $0; exit 3", "--done-codes", "3"), before: "exit 3, secret", after: "exit 3"},
		{id: "permanent", call: command("echo $0 >&2; exit 7", "--on-failure", "replay"), before: "exit 7, secret", after: "exit 7"},

		{id: "skipped", call: batch("echo $0"), before: "exit 0", after: "exit 0"},
		{id: "replayed", call: batch(large, "--replay-output"), before: "exit 0, secret", after: "exit 77"},
		{id: "given-up", call: batch("echo $0 >&2; exit 7", "--on-failure", "replay", "--replay-output"), before: "exit 1, secret", after: "exit 1"},

		{id: "paid", call: function("imported", nil), before: "value, secret", after: "not kept"},
		{id: "paid", call: request("imported", 201, 1), before: "201, secret", after: "409 not kept 201"},
		{id: "paid", call: request("imported", 201, 1, idemhttp.Webhook(nil)), before: "201, secret", after: "200"},
		{id: "paid", call: request("imported", 201, 1, byBody), before: "201, secret", after: "409 not kept 201"},
		{id: "unpaid", call: request("imported", 201, 1, byBody), before: "402, secret", after: "409 not kept 402"},
		{id: "paid", call: command("true", "--scope", "imported"), before: "exit 0, secret", after: "exit 77"},
		{id: "unpaid", call: function("imported", nil), before: "failed, secret", after: "failed"},
		{id: "unpaid", call: request("imported", 201, 1), before: "402, secret", after: "402"},
		{id: "unpaid", call: command("true", "--scope", "imported"), before: "exit 1, secret", after: "exit 1"},
		{id: "refused", call: request("imported", 201, 1), before: "200, secret", after: "409"},
		{id: "bare", call: request("imported", 201, 1), before: "201", after: "201"},
		{id: "bare", call: command("true", "--scope", "imported"), before: "exit 0", after: "exit 0"},
		{id: "open", call: request("imported", 201, 1, idemhttp.Webhook(nil)), before: "402, secret", after: "409 not kept 402"},
	}
}

// importKeys writes the keys of the scope "imported", and resolves one of them with a response.
func (s *site) importKeys() {
	rows := "key,status,code,body\npaid,completed,201,BODY\nunpaid,completed,402,BODY\nbare,completed,201,\nopen,processing,,\n" +
		"refused,failed,200,BODY\n"
	rows = strings.ReplaceAll(rows, "BODY", `"""`+secret+`"""`)
	s.exits(0, "import", s.write("keys.csv", rows), "--scope", "imported", "--column", "status=status,code=code,body=body")
	s.exits(0, "resolve", "imported/open", "--completed", "--status", "402", "--value-file", s.write("body", secret), "--reason", secret, "--yes")
}

// answer notes whether the details of an outcome hold the secret.
func answer(outcome, details string) string {
	if strings.Contains(details, secret) {
		return outcome + ", secret"
	}
	return outcome
}

func function(scope string, failure error) call {
	return func(s *site, id string) string {
		res, err := idem.Do(s.t.Context(), s.Guard, idem.Key{Scope: scope, ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) {
			s.effect(id)
			return secret, failure
		})
		details := fmt.Sprint(res.Value, err)
		switch {
		case errors.Is(err, idem.ErrFailed):
			return answer("failed", details)
		case errors.Is(err, idem.ErrValueNotKept):
			return answer("not kept", details)
		}
		require.NoError(s.t, err, id)
		return answer("value", details)
	}
}

// resolved interrupts a function, and resolves its key with the flags.
func resolved(afterStep bool, flags ...string) func(*site, string) {
	return func(s *site, id string) {
		lost := errors.New("no answer for " + secret)
		_, err := idem.Do(s.t.Context(), s.Guard, idem.Key{Scope: "do", ID: id}, nil, func(ctx context.Context, a *idem.Attempt) (string, error) {
			if afterStep {
				_, err := idem.Step(ctx, a, "reserve", func(context.Context) (string, error) { return secret, nil })
				require.NoError(s.t, err)
			}
			return "", idem.Unknown(lost)
		})
		require.ErrorIs(s.t, err, lost)
		s.exits(0, append([]string{"resolve", "do/" + id, "--reason", secret, "--yes"}, flags...)...)
	}
}

// request calls a handler that has the secret in a header, and so many times in its body.
func request(scope string, status, times int, opts ...idemhttp.Option) call {
	return func(s *site, id string) string {
		protect, err := idemhttp.New(s.Guard, func(*http.Request) (string, error) { return scope, nil }, opts...)
		require.NoError(s.t, err)
		r, w := httptest.NewRequestWithContext(s.t.Context(), http.MethodPost, "/charges", http.NoBody), httptest.NewRecorder()
		r.Header.Set(idemhttp.HeaderKey, id)
		protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			s.effect(id)
			w.Header().Set("Location", "/"+secret)
			w.WriteHeader(status)
			_, _ = io.WriteString(w, strings.Repeat(secret, times))
		})).ServeHTTP(w, r)

		outcome := fmt.Sprint(w.Code)
		var problem idemhttp.Problem
		if json.Unmarshal(w.Body.Bytes(), &problem) == nil && problem.Type == idemhttp.ProblemResponseNotKept && problem.Original != nil {
			outcome += fmt.Sprint(" not kept ", problem.Original.Status)
		}
		return answer(outcome, fmt.Sprint(w.Header(), w.Body))
	}
}

// job runs a script, whose $0 is the secret, as the command of an idemctl job.
func (s *site) job(args []string, script, item string) string {
	code, said := s.Run(append(args, "--", "sh", "-c", `echo "$1" >>"$2"; `+script, secret, item, filepath.Join(s.dir, "effects"))...)
	return answer(fmt.Sprint("exit ", code), said)
}

func command(script string, flags ...string) call {
	return func(s *site, id string) string {
		return s.job(slices.Concat([]string{"run", "--key", id}, flags), script, id)
	}
}

func batch(script string, flags ...string) call {
	return func(s *site, id string) string {
		return s.job(slices.Concat([]string{"each", "--scope", id, "--file", s.write("list", id+"\n")}, flags), script, "{}")
	}
}
