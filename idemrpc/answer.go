package idemrpc

import (
	"context"
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/protocol"
)

// answered reports what became of the key and returns the metadata that says so. There may be no record.
func (s *Server) answered(ctx context.Context, call *Call, status idemhttp.Status, rec *idem.Record) []string {
	if s.config.OnAnswer != nil {
		s.config.OnAnswer(ctx, call, status)
	}
	about := append(make([]string, 0, 6), idemhttp.HeaderStatus, string(status))
	if status == idemhttp.StatusReplayed {
		about = append(about, idemhttp.HeaderReplayed, "true")
	}
	if rec != nil && rec.State.Finished() {
		about = append(about, idemhttp.HeaderExpires, protocol.Expires(s.guard.Store(), rec).Format(http.TimeFormat))
	}
	return about
}

// executed is the answer of a handler that ran, also where that could not be recorded: the work was done.
func (s *Server) executed(ctx context.Context, call *Call, rec *idem.Record, err error) Answer {
	status, stored := protocol.AfterRun(rec, err)
	if !stored {
		rec = nil
	}
	final := stored && idemhttp.Status(status) == idemhttp.StatusExecuted
	return Answer{Ran: true, Final: final, About: s.answered(ctx, call, idemhttp.Status(status), rec)}
}

// unprotected runs the handler as if there were no guard.
func (s *Server) unprotected(ctx context.Context, call *Call, handler func(context.Context) (*Reply, error), reason error) Answer {
	s.guard.Unprotected(kind, reason)
	_, _ = handler(ctx) // which keeps what it returns
	return Answer{Ran: true, About: s.answered(ctx, call, idemhttp.StatusIgnored, nil)}
}

// replay answers from a finished record.
func (s *Server) replay(ctx context.Context, call *Call, rec *idem.Record) Answer {
	a := Answer{Reply: new(Reply), Final: true, About: s.answered(ctx, call, idemhttp.StatusReplayed, rec)}
	instead := func(why protocol.Refusal) Answer {
		a.Reply, a.Messages = &Reply{Status: statusOf(why)}, nil
		return a
	}
	switch {
	case rec.State == idem.Failed && (len(rec.Value) == 0 || rec.Imported() && a.Reply.UnmarshalBinary(rec.Value) != nil):
		return instead(protocol.RefuseFailed())
	case len(rec.Value) == 0: // settled by hand
		return instead(protocol.RefuseNotKept())
	case a.Reply.UnmarshalBinary(rec.Value) != nil:
		return instead(protocol.RefuseUnreadable())
	case a.Reply.Omitted > 0:
		return instead(protocol.RefuseNotKept())
	}
	var err error
	if a.Messages, err = a.Reply.Decode(); err != nil || !a.Reply.fits(call) {
		return instead(protocol.RefuseUnreadable())
	}
	return a
}

// fits reports whether r can be the answer to a call: a ReconcileFunc may have returned that of another method.
func (r *Reply) fits(call *Call) bool {
	if len(r.Messages) == 0 {
		return call.Stream || r.Status.GetCode() != 0
	}
	desc := call.descriptor()
	return (call.Stream || len(r.Messages) == 1) && (desc == nil || desc.Output().FullName() == r.Type)
}

func (s *Server) refuse(ctx context.Context, call *Call, why protocol.Refusal) Answer {
	status := idemhttp.Status(why.Code.KeyStatus())
	final := !why.Retryable && why.Code != protocol.CodeAnonymous // a client may add credentials and keep its key
	return Answer{Reply: &Reply{Status: statusOf(why)}, Final: final, About: s.answered(ctx, call, status, nil)}
}
