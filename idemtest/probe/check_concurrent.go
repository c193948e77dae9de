package probe

import (
	"context"
	"fmt"
	"net/http"
	"slices"
)

func concurrent(ctx context.Context, p *prober, f *finding) error {
	in := p.intend()
	var all []answer
	var after answer
	done, err := p.counting(ctx, func() {
		all = p.atOnce(ctx, in)
		if !slices.ContainsFunc(all, answer.done) {
			after = p.settle(ctx, in)
			all = append(all, after)
		}
	})
	f.add(OK, summary(all...), "")
	var silent, broken, failed, misled int
	for _, a := range all {
		switch {
		case a.String() == silence:
			silent++
		case a.status == 0:
			broken++
		case a.status >= 500 && !a.later():
			failed++
		case a.refused() && !a.later():
			misled++
		}
	}
	if silent > 0 {
		f.add(Wrong, fmt.Sprintf("%d had no answer within %s", silent, p.config.Timeout),
			"Answer 409 while the first request is being processed, or wait for it with a limit below the clients' timeout.")
	}
	if failed > 0 {
		f.add(Wrong, "a duplicate fails", "Catch the error of the unique index and answer 409, or with the result of the first request.")
	}
	if misled > 0 {
		f.add(Note, "a duplicate is told that it is wrong", "Answer 409 to duplicates of a running request: clients retry that status.")
	}
	if broken > 0 {
		f.add(Unclear, "connections broke", "Check that the service accepts that many connections, or probe it with fewer.")
	}
	if after.limited() {
		f.rateLimited()
	} else if len(all) > p.config.Connections && !after.done() {
		f.add(Wrong, "none of them was carried out, and the key stays blocked", "Let one of the requests win, and free the key when an attempt ends without a result.")
	}
	p.judgeOnce(f, all, done)
	return err
}

// judgeOnce says whether the work of one key was done once, by how far the effects have grown and by the answers of those
// that were told that it is done.
func (p *prober) judgeOnce(f *finding, answers []answer, done int64) {
	answers = slices.DeleteFunc(answers, func(a answer) bool { return !a.done() })
	if p.config.Effects != nil {
		switch n := p.times(done); {
		case n > 1:
			f.add(Wrong, fmt.Sprintf("the work was done %d times", n), reserveKey)
		case n < 1 && len(answers) > 0:
			f.add(Unclear, "the answers say that it is done, the count of effects does not", "Check whether the effects are counted too early (Settle).")
		case n == 1:
			f.add(OK, "done once", "")
		}
		return
	}
	for _, a := range answers {
		if c := p.compare(answers[0], a); c.content() {
			f.add(Likely, "the answers differ in "+c.names()+", as if it had been done several times", reserveKey)
			return
		}
	}
	if !p.knows(len(answers)-1, answers...) {
		f.add(Unclear, alike, countThem)
	}
}

const fingerprint = "Store a hash of the request with the key and answer 422 where it differs."

// judgeMismatch judges the rejection of the other content. The used key caused it only if a new key succeeds.
func (p *prober) judgeMismatch(ctx context.Context, f *finding, rejection answer) error {
	var control answer
	// Counting waits for the effects, which would otherwise fall into the next check.
	_, err := p.counting(ctx, func() { control = p.send(ctx, p.intend().withBody(p.config.OtherBody)) })
	switch {
	case control.limited():
		f.rateLimited()
	case !control.done():
		f.add(Unclear, "the other content gets "+control.String()+" even with a new key", "Give another content that the service accepts.")
	case rejection.later():
		f.add(Note, rejection.String()+" reads as in progress: clients will retry indefinitely", fingerprint)
	case rejection.status != http.StatusUnprocessableEntity && rejection.status != http.StatusBadRequest:
		f.add(Note, "clients expect 422 or 400, not "+rejection.String(), fingerprint)
	}
	return err
}

func content(ctx context.Context, p *prober, f *finding) error {
	in := p.intend()
	var first, before, other, again answer
	done, err := p.counting(ctx, func() {
		first, before = p.send(ctx, in), p.send(ctx, in)
		other = p.send(ctx, in.withBody(p.config.OtherBody))
		again = p.send(ctx, in)
	})
	f.add(OK, summary(first, other), "")
	switch {
	case !first.done():
		f.add(Unclear, "the first request did not succeed", "")
		return err
	case other.done() && p.times(done) > 1:
		f.add(Wrong, "the other content was carried out under the same key", fingerprint)
	case other.done():
		f.add(Wrong, "the client is told that the other content is done", fingerprint)
	case other.status == 0 || other.status >= 500:
		f.add(Wrong, "it fails", fingerprint)
	case p.times(done) > 1:
		f.add(Wrong, "it was refused, and the work was done again", fingerprint)
	case other.limited():
		f.rateLimited()
		return err
	case err == nil:
		err = p.judgeMismatch(ctx, f, other)
	}
	if before.limited() || again.limited() {
		f.rateLimited()
	} else if !again.agrees(before) || p.compare(before, again).content() && p.config.Effects == nil {
		f.add(Likely, "after that a duplicate of the first request gets another answer", "Never overwrite the stored response of a key.")
	}
	return err
}
