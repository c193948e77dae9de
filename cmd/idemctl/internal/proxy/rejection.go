package proxy

import (
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/idembolt/idem/idemhttp"
)

// rejection is a reason why a request does not reach a verified route. Its text quotes nothing of the request.
type rejection = idemhttp.Problem

func newRejection(status int, problemType, title, detail string) *rejection {
	retryable := status == http.StatusRequestTimeout || status == http.StatusServiceUnavailable || problemType == idemhttp.ProblemBodyUnreadable
	return &rejection{Type: problemType, Title: title, Status: status, Detail: detail + " Nothing was done.", Retryable: retryable}
}

var (
	stale = newRejection(http.StatusUnauthorized, "urn:idem:problem:signature-stale", "Signature too old or too new",
		"The signature's timestamp is more than 5 minutes from the proxy's clock.")
	wronglySigned = newRejection(http.StatusUnauthorized, "urn:idem:problem:signature-invalid", "Signature invalid",
		"The signature does not match the body and the endpoint's secret.")
	misaddressed = newRejection(http.StatusForbidden, "urn:idem:problem:signature-route", "Not the verified route",
		"The request resembles a route that verifies signatures, but has another method, host or spelling of the path.")
	bodyTooLarge = newRejection(http.StatusRequestEntityTooLarge, idemhttp.ProblemBodyTooLarge, "Request body too large",
		"The body is larger than the route's max-body.")
	bodyTooSlow = newRejection(http.StatusRequestTimeout, idemhttp.ProblemBodyTimeout, "Request body came too slowly",
		"The body did not arrive in time.")
	bodyBroken = newRejection(http.StatusBadRequest, idemhttp.ProblemBodyUnreadable, "Request body unreadable",
		"The body could not be read to its end.")
	noSpace = newRejection(http.StatusServiceUnavailable, idemhttp.ProblemUnavailable, "Temporary file unavailable",
		"The proxy could not write the body to its temporary directory.")
)

// logInterval is the shortest time between two lines about one route and reason.
const logInterval = time.Minute

// rejecter answers and logs the rejections of one route. Anyone can cause them, so they are not counted as calls.
type rejecter struct {
	route string
	log   *slog.Logger
	write func(http.ResponseWriter, *http.Request, *idemhttp.Problem)

	mu      sync.Mutex
	tallies map[string]tally // by problem type
}

type tally struct {
	total  int64
	logged time.Time
}

func (c *Config) newRejecter(r Route, log *slog.Logger) *rejecter {
	return &rejecter{route: r.Pattern, log: log, write: c.writeProblem(), tallies: make(map[string]tally)}
}

func (j *rejecter) reject(w http.ResponseWriter, r *http.Request, why *rejection) {
	if total, due := j.count(why); due {
		j.log.Warn("request rejected", "route", j.route, "status", why.Status, "reason", why.Code(), "total", total, "error", why.Detail)
	}
	if r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close") // otherwise the server waits for the rest of the body
	}
	w.Header().Set(idemhttp.HeaderStatus, string(idemhttp.StatusIgnored))
	w.Header().Set("Cache-Control", "no-store")
	j.write(w, r, why)
}

// count returns how often the reason has occurred, and whether to log it.
func (j *rejecter) count(why *rejection) (total int64, due bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	t := j.tallies[why.Type]
	t.total++
	if due = time.Since(t.logged) >= logInterval; due {
		t.logged = time.Now()
	}
	j.tallies[why.Type] = t
	return t.total, due
}
