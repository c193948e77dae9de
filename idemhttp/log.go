package idemhttp

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/idembolt/idem"
)

// refused is a request that was answered with a problem, and why.
type refused struct {
	key     idem.Key // zero if the request has not got as far
	route   string
	problem *Problem
	cause   error  // nil if the problem says it all
	advice  string // for the operator, or ""
}

func (why refused) log(l *slog.Logger, r *http.Request) {
	var more []slog.Attr
	if len(why.problem.Parts) > 0 {
		more = append(more, slog.Any("parts", why.problem.Parts))
	}
	if why.advice != "" {
		more = append(more, slog.String("advice", why.advice))
	}
	logRefusal(l, r, why.route, why.key, why.problem.Status, why.problem.Code(), why.cause, more...)
}

// logBroken writes down a response that broke off.
func logBroken(l *slog.Logger, r *http.Request, route string, key idem.Key, status int, cause error) {
	logRefusal(l, r, route, key, status, "response-broken", cause)
}

// logRefusal writes the one line of an exchange that went wrong. Of the request it
// has nothing that could be private: not the path, and the id of the key as a hash.
func logRefusal(l *slog.Logger, r *http.Request, route string, key idem.Key, status int, reason string, cause error, more ...slog.Attr) {
	if l == nil || !l.Enabled(r.Context(), slog.LevelWarn) {
		return
	}
	attrs := []slog.Attr{
		slog.String("method", r.Method), slog.String("route", route), slog.Int("status", status), slog.String("reason", reason),
		{Value: key.LogValue()}, // a group without a name: inlined
	}
	if cause != nil {
		more = append(more, slog.String("error", idem.StoreCause(cause).Error()))
	}
	l.LogAttrs(context.WithoutCancel(r.Context()), slog.LevelWarn, "request rejected", append(attrs, more...)...)
}
