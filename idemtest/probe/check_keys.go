package probe

import (
	"context"
	"net/http"
	"slices"
	"strings"
)

const checkKeys = "Validate the key first: reject an empty, overlong or malformed one with 400."

func noKey(ctx context.Context, p *prober, f *finding) error {
	return p.judgeKeyless(ctx, f, nil, "requests without a key")
}

func emptyKey(ctx context.Context, p *prober, f *finding) error {
	return p.judgeKeyless(ctx, f, []string{""}, "requests with an empty key")
}

// judgeKeyless sends two things to be done with these lines of the header instead of a key.
func (p *prober) judgeKeyless(ctx context.Context, f *finding, lines []string, who string) error {
	err := p.judgeApart(ctx, f, p.intend().withKeys(lines...), p.intend().withKeys(lines...), who+" share one answer", checkKeys)
	if f.verdict == OK && !strings.Contains(f.saw, refusal) {
		f.add(Note, "carried out without protection", "Answer 400, unless clients that do not retry are to be let through.")
	}
	return err
}

// keyCase uses keys as long as a UUID, which the service is known to accept. They start with a letter that is not a hexadecimal
// digit if the service allows it, because a UUID is the same in either case.
func keyCase(ctx context.Context, p *prober, f *finding) error {
	const binary = "Compare keys byte by byte: give the column a binary collation."
	send := func(letter string) (pair, error) {
		key := letter + p.newKey()[1:]
		return p.sendPair(ctx, p.under(strings.ToUpper(key)), p.under(key))
	}
	sent, err := send("k")
	if err != nil || sent.first.done() || sent.first.limited() {
		p.judgePair(f, sent, "keys that differ in case are taken for the same", binary)
		return err
	}
	sent, err = send("a")
	p.judgePair(f, sent, "a UUID is the same key in either case", "Document that keys are UUIDs and that their case is ignored.")
	if f.verdict >= Likely && (sent.second.done() || sent.second.refused()) {
		f.verdict = Note
	}
	return err
}

// longest is how long keys may be at Stripe and with idemhttp.
const longest = 255

func longKey(ctx context.Context, p *prober, f *finding) error {
	key := strings.Repeat(strings.ReplaceAll(p.newKey(), "-", ""), longest/32+1)[:longest-1]
	return p.judgeApart(ctx, f, p.under(key+"1"), p.under(key+"2"),
		"long keys are cut, so that two become one", "Reject keys that are too long to store.")
}

func malformedKey(ctx context.Context, p *prober, f *finding) error {
	key := p.newKey()[1:] // with one more byte, as long as the keys that the service accepts
	return p.judgeApart(ctx, f, p.under(key+"\xe4"), p.under(key+"\xf6"), "keys that differ are taken for the same", checkKeys)
}

func quotes(ctx context.Context, p *prober, f *finding) error {
	in, key := p.intend(), p.newKey()
	var bare, quoted answer
	done, err := p.counting(ctx, func() {
		bare, quoted = p.send(ctx, in.withKeys(key)), p.send(ctx, in.withKeys(`"`+key+`"`))
	})
	const both = "Treat quoted and unquoted keys as equal: clients that follow the draft send quotes, most others do not."
	f.add(OK, summary(bare, quoted), "")
	switch {
	case bare.limited() || quoted.limited():
		f.rateLimited()
	case bare.done() != quoted.done():
		f.add(Note, "one of the two forms is refused", both)
	case !bare.done():
		f.add(Wrong, "the service fails", checkKeys)
	case p.times(done) > 1, p.config.Effects == nil && p.compare(bare, quoted).content():
		f.add(Note, "they are two keys", both)
	case !p.knows(1, quoted):
		f.add(Unclear, alike, countThem)
	default:
		f.add(OK, "one key", "")
	}
	return err
}

func tenant(ctx context.Context, p *prober, f *finding) error {
	const perClient = "Look keys up together with the client that sends them, and authenticate it first."
	a := p.intend()
	b := a.with(p.config.OtherTenant)
	var first, other answer
	done, err := p.counting(ctx, func() { first, other = p.send(ctx, a), p.send(ctx, b) })
	f.add(OK, summary(first, other), "")
	switch {
	case !first.done():
		f.add(Unclear, "the first request did not succeed", "")
	case other.limited():
		f.rateLimited()
	case other.status == http.StatusConflict || other.status == http.StatusUnprocessableEntity:
		f.add(Note, "one client's key or content blocks another client", perClient)
	case other.refused() || p.diverted(other):
		f.add(Unclear, "the other credentials are rejected", "Give the credentials of a client that may send this request.")
	default:
		p.judgeTwo(f, pair{first, other, done}, p.tells, "a client gets the answer of another one", perClient)
	}
	return err
}

// refusal is what is said of a key that the service does not take.
const refusal = "refused"

// judgeApart sends two things to be done, which a service with the fault takes for one.
func (p *prober) judgeApart(ctx context.Context, f *finding, a, b intent, fault, advice string) error {
	sent, err := p.sendPair(ctx, a, b)
	p.judgePair(f, sent, fault, advice)
	return err
}

// pair holds the responses to two requests that should both run, and the growth of the effects.
type pair struct {
	first, second answer
	done          int64
}

// sendPair sends a, and then b if a succeeded.
func (p *prober) sendPair(ctx context.Context, a, b intent) (sent pair, err error) {
	sent.done, err = p.counting(ctx, func() {
		if sent.first = p.send(ctx, a); sent.first.done() {
			sent.second = p.send(ctx, b)
		}
	})
	return sent, err
}

// rejections are the statuses that describe a missing or invalid header.
var rejections = []int{
	http.StatusBadRequest, http.StatusPreconditionFailed, http.StatusUnprocessableEntity, http.StatusPreconditionRequired,
	http.StatusRequestHeaderFieldsTooLarge,
}

// judgePair accepts a service that either rejects the first key or keeps the two apart.
func (p *prober) judgePair(f *finding, sent pair, fault, advice string) {
	switch first, second := sent.first, sent.second; {
	case first.refused() && sent.done > 0:
		f.add(Wrong, first.String()+": "+refusal+", but the work was done", checkKeys)
	case first.limited() || second.limited():
		f.rateLimited()
	case first.refused() && !slices.Contains(rejections, first.status):
		f.add(Note, first.String()+": "+refusal+", but clients expect 400", checkKeys)
	case first.refused():
		f.add(OK, first.String()+": "+refusal, "")
	case !first.done():
		f.add(Wrong, first.String()+": the service fails", checkKeys)
	case second.refused():
		f.add(Likely, summary(first, second)+": "+fault, advice)
	default:
		f.add(OK, summary(first, second), "")
		p.judgeTwo(f, sent, p.varies, fault, advice)
	}
}

// judgeTwo says whether two things that were to be done have been taken for one. distinct is whether two executions would get
// different responses.
func (p *prober) judgeTwo(f *finding, sent pair, distinct bool, fault, advice string) {
	first, second := sent.first, sent.second
	same := second.done() && p.compare(first, second).none()
	switch {
	case !second.done():
		f.add(Wrong, "the second one fails", advice)
	case p.config.Effects != nil && p.times(sent.done) < 2, saysReplayed(second.header):
		f.add(Wrong, fault, advice)
	case p.config.Effects != nil || !same:
		f.add(OK, "treated as distinct", "")
	case distinct:
		f.add(Likely, fault, advice)
	default:
		f.add(Unclear, alike, countThem)
	}
}
