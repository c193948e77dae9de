package ui

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

// bulk is a request to resolve or remove several records: those picked from a list, or else all that match its filter.
type bulk struct {
	Remove bool
	Filter filter
	Picked []resolve.Target

	Verdict, Message, Reason string // as in a finding
	Problem                  string
}

func (h *Handler) bulkOf(r *http.Request) (*bulk, error) {
	if !h.config.AllowWrites {
		return nil, errReadOnly
	}
	invalid := func(text string) error {
		return &problem{status: http.StatusBadRequest, title: "Invalid request", text: text}
	}
	if err := r.ParseForm(); err != nil {
		return nil, unreadableForm(err)
	}
	form := r.Form
	b := &bulk{Remove: form.Get("do") == "remove", Verdict: form.Get("verdict"), Message: form.Get("message"), Reason: strings.TrimSpace(form.Get("reason"))}
	var err error
	if b.Filter, err = h.filterOf(form); err != nil {
		return nil, err
	}
	b.Picked, err = decodeTargets(form["pick"])
	switch {
	case err != nil:
		return nil, err
	case !b.Remove && form.Get("do") != "resolve":
		return nil, invalid("Choose whether to resolve or to remove the records.")
	case len(b.Picked) > 0:
	case form.Get("all") == "":
		return nil, invalid("No record is selected. Go back and select at least one.")
	case !b.Filter.Set():
		return nil, invalid("Set a filter first: without one, every record matches.")
	}
	return b, nil
}

// Verb names the change.
func (b *bulk) Verb() string {
	if b.Remove {
		return "Remove"
	}
	return "Resolve"
}

// Selection returns the fields that specify the change and its records.
func (b *bulk) Selection() [][2]string {
	fields := append(b.Filter.Fields(), [2]string{"do", strings.ToLower(b.Verb())})
	if len(b.Picked) > 0 {
		return append(fields, [2]string{"pick", encodeTargets(b.Picked...)})
	}
	return append(fields, [2]string{"all", "yes"}, [2]string{"after", b.Filter.After})
}

// address returns the link that makes the same selection.
func (b *bulk) address() string {
	query := url.Values{}
	for _, field := range b.Selection() {
		query.Set(field[0], field[1])
	}
	return "bulk?" + query.Encode()
}

// Fields returns the whole request.
func (b *bulk) Fields() [][2]string {
	return append(b.Selection(), [][2]string{{"verdict", b.Verdict}, {"message", b.Message}, {"reason", b.Reason}}...)
}

// resolution reads the outcome of a bulk request.
func (h *Handler) resolution(ctx context.Context, b *bulk) (*resolve.Resolution, error) {
	r, err := (&finding{Verdict: b.Verdict, Message: b.Message, Reason: b.Reason}).resolution(nil)
	if err != nil {
		return nil, err
	}
	r.Encoders = make(map[string]resolve.Encoder)
	for name, encode := range h.config.Results {
		r.Encoders[name] = encode
	}
	r.Warn = func(key idem.Key, err error) { h.log.WarnContext(ctx, "idem ui", "key", key, "error", err) }
	return r, nil
}

// bulk asks for the outcome if it needs one, and then shows the preview. It changes nothing.
func (h *Handler) bulk(r *http.Request) (answer, error) {
	b, err := h.bulkOf(r)
	if err != nil {
		return answer{}, err
	}
	p := &preview{bulk: b}
	if !b.Remove {
		form := answer{page: "bulk", title: "Resolve keys", body: b, again: b.address()}
		if !r.Form.Has("reason") {
			return form, nil
		}
		if p.resolution, err = h.resolution(r.Context(), b); err != nil {
			b.Problem, form.status = err.Error(), http.StatusUnprocessableEntity
			return form, nil
		}
	}
	return answer{page: "preview", title: b.Verb() + " records?", body: p}, h.preview(r.Context(), p)
}
