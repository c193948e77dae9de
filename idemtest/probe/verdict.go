package probe

// Verdict is what a check comes to. The later ones are graver.
type Verdict int

const (
	// Skipped was not checked: Config lacks what the check needs, or the service has no such thing.
	Skipped Verdict = iota + 1
	// OK is as it should be.
	OK
	// Note is safe, but departs from the IETF draft or from Stripe.
	Note
	// Unclear could not be told by the answers.
	Unclear
	// Likely is a fault by what the answers say. They may have another reason to differ.
	Likely
	// Wrong is certain.
	Wrong
)

var verdictNames = [...]string{Skipped: "skipped", OK: "ok", Note: "note", Unclear: "unclear", Likely: "likely", Wrong: "wrong"}

// String returns the name: skipped, ok, note, unclear, likely or wrong.
func (v Verdict) String() string { return verdictNames[v] }

// MarshalText returns the name.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// Result is what one check has found. Its texts hold nothing of the credentials, the keys and the contents that were sent
// and received, apart from names of JSON members and headers.
type Result struct {
	Check   string  `json:"check"`             // its name
	Verdict Verdict `json:"verdict,omitempty"` // zero in a Plan where the check will be made
	Sent    string  `json:"sent"`              // what was sent
	Saw     string  `json:"saw"`               // what came back, or why it was left out
	Draft   string  `json:"draft"`             // what the IETF draft asks for
	Stripe  string  `json:"stripe"`            // what Stripe does
	Advice  string  `json:"advice"`            // what to do; empty if there is nothing
}

// Report is what [Run] has found.
type Report struct {
	Target   string   `json:"target"`          // the method and the URL, without what may be secret in it
	Counted  bool     `json:"effects_counted"` // there was a Config.Effects
	Requests int64    `json:"requests"`        // that were sent
	Checks   []Result `json:"checks"`
}

// Worst is the gravest verdict of all checks.
func (r *Report) Worst() Verdict {
	worst := Skipped
	for _, result := range r.Checks {
		worst = max(worst, result.Verdict)
	}
	return worst
}

// finding collects what a check sees. The gravest part decides, and says what to do.
type finding struct {
	verdict Verdict
	saw     string
	advice  string
}

// rateLimited records that a rate limit kept the check from a conclusion.
func (f *finding) rateLimited() {
	f.add(Unclear, "a rate limit interfered", "Raise the rate limit during the probe, or run fewer checks at a time.")
}

// skip records that the check cannot be concluded, unless it has already found something.
func (f *finding) skip(saw, advice string) {
	if f.add(Skipped, saw, advice); f.verdict == OK {
		f.verdict, f.advice = Skipped, advice
	}
}

func (f *finding) add(v Verdict, saw, advice string) {
	if f.saw != "" {
		saw = f.saw + "; " + saw
	}
	f.saw = saw
	if v > f.verdict {
		f.verdict, f.advice = v, advice
	}
}
