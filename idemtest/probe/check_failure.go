package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
)

func hangUp(ctx context.Context, p *prober, f *finding) error {
	in := p.intend()
	var retry answer
	var broken error
	done, err := p.counting(ctx, func() {
		if broken = p.hangUp(ctx, in); broken == nil {
			retry = p.settle(ctx, in)
			p.linger(ctx) // the retry may have overtaken the first request
		}
	})
	if broken != nil {
		return broken
	}
	const finish = "Continue the work when the client disconnects, and store its response for the retry."
	f.add(OK, "the retry gets "+retry.String(), "")
	switch {
	case retry.done():
		p.judgeRetry(f, retry, done)
	case retry.limited():
		f.rateLimited()
	case retry.later():
		f.add(Likely, fmt.Sprintf("the key is still blocked after %s", p.config.Timeout), finish)
	default:
		f.add(Wrong, "that the client hung up is stored as the result", finish)
	}
	return err
}

// judgeRetry judges the successful retry of a request with an unknown outcome. There is no first response to compare with, so
// only the count of effects or a replay header shows that the work ran once.
func (p *prober) judgeRetry(f *finding, retry answer, done int64) {
	switch {
	case p.config.Effects != nil:
		p.judgeOnce(f, []answer{retry}, done)
	case saysReplayed(retry.header):
		f.add(OK, "marked as a replay", "")
	case p.config.SkipUncounted:
		f.skip("needs a count of effects", countThem)
	default:
		f.add(Unclear, "it is unknown whether the first request also did the work", countThem)
	}
}

func cutOff(ctx context.Context, p *prober, f *finding) error {
	in := p.intend()
	var broken error
	early, err := p.counting(ctx, func() { broken = p.cutOff(ctx, in) })
	if err = cmp.Or(err, broken); err != nil {
		return err
	}
	var retry answer
	late, err := p.counting(ctx, func() { retry = p.settle(ctx, in) })
	const whole = "Read the whole body before the key is reserved, and drop the request if it breaks off."
	f.add(OK, "the whole request gets "+retry.String(), "")
	switch {
	case p.times(early) > 0:
		f.add(Wrong, "half a request was carried out", whole)
	case retry.done() && saysReplayed(retry.header):
		f.add(Likely, "it is marked as a replay, as if half a request had been carried out", whole)
	case retry.done():
		p.judgeRetry(f, retry, early+late)
	case retry.limited():
		f.rateLimited()
	case retry.later():
		f.add(Likely, fmt.Sprintf("half a request still blocks the key after %s", p.config.Timeout), whole)
	default:
		f.add(Wrong, "half a request has used up the key", whole)
	}
	return err
}

func refused(ctx context.Context, p *prober, f *finding) error {
	in := p.intend()
	var first, retry answer
	done, err := p.counting(ctx, func() {
		if first = p.send(ctx, in.without(p.config.credentials())); !first.done() || p.diverted(first) {
			retry = p.settle(ctx, in)
		}
	})
	if first.done() && !p.diverted(first) {
		f.add(Skipped, first.String()+": the service does not ask for credentials", "")
		return err
	}
	f.add(OK, summary(first, retry), "")
	switch {
	case first.limited() || retry.limited():
		f.rateLimited()
	case first.status == 0 || first.status >= 500:
		f.add(Unclear, "the request without credentials failed instead of being rejected", "Answer 401 to a request without credentials.")
	case !retry.done() || p.diverted(retry):
		f.add(Wrong, "a refusal has used up the key", "Authenticate before the key is looked up, and free the key after a status that means nothing was done: 401, 403, 429.")
	}
	if retry.done() && !p.diverted(retry) {
		p.judgeOnce(f, []answer{retry}, done)
	}
	return err
}

func outage(ctx context.Context, p *prober, f *finding) error {
	in := p.intend()
	var failing, retry answer
	var switched error
	done, err := p.counting(ctx, func() {
		switched = p.config.Outage(ctx, true)
		if switched == nil {
			failing = p.send(ctx, in)
		}
		if switched = errors.Join(switched, p.config.Outage(context.WithoutCancel(ctx), false)); switched == nil {
			retry = p.settle(ctx, in)
		}
	})
	if switched != nil {
		return fmt.Errorf("make the service fail and work again: %w", switched)
	}
	f.add(OK, summary(failing, retry), "")
	invited := failing.status == http.StatusServiceUnavailable || failing.status == http.StatusTooManyRequests || failing.header.Get("Retry-After") != ""
	switch {
	case failing.done():
		f.add(Unclear, "it succeeded in spite of the outage", "Take away something that this request needs.")
	case p.times(done) > 1, retry.done() && (invited || failing.refused()): // such a response states that nothing was done
		p.judgeOnce(f, []answer{retry}, done)
	case retry.done():
		p.judgeRetry(f, retry, done)
	case retry.limited() && !failing.limited():
		f.rateLimited()
	case retry.status == failing.status && invited:
		f.add(Wrong, "the answer says to come again, and is repeated for ever", "Free the key after 429 and 503: they say that nothing was done.")
	case retry.status == http.StatusConflict:
		f.add(Note, "the key stays blocked: an operator must determine the outcome", "Document how such a key is resolved.")
	default:
		f.add(Note, "the failure is final for this key", "Document that a retry needs a new key, once it is known that nothing was done.")
	}
	return err
}
