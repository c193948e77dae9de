package ui

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"html/template"
	"net/http"
	"path/filepath"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/chart"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/stores/capability"
)

// answer is what a page has to show, or where to go on.
type answer struct {
	page   string // the name of its template
	title  string
	body   any
	status int    // 200 if it is 0
	goTo   string // another page, after a change
	offers []offer
	again  string // address of the empty form, if the page is one
}

// frame is what every template is given.
type frame struct {
	Title    string
	Page     string
	Store    string // name of its file, or ""
	Writes   bool
	Values   bool // may be shown and searched
	Body     any
	Problems []string // what a person should know of the store
	Offers   []offer  // for a read-only page
	Restart  string   // see invoker; "" unless idemctl ui serves the page
	Locked   bool     // a service without a socket keeps idemctl from changing the store
	Revisit  string   // see revisit

	offset     shown.ClockOffset
	invocation string // see invoker; "" if none is known
}

// parsePages returns the templates by name, each within the layout.
func parsePages() map[string]*template.Template {
	layout := template.Must(template.New("layout.html").Funcs(functions()).ParseFS(files, "pages/layout.html"))
	template.Must(layout.New("charts").Parse(chart.Templates))
	pages := make(map[string]*template.Template)
	for _, name := range []string{"overview", "records", "record", "events", "outbox", "event", "tokens", "settle", "confirm", "error", "batch", "bulk", "preview", "applied"} {
		pages[name] = template.Must(template.Must(layout.Clone()).ParseFS(files, "pages/"+name+".html"))
	}
	return pages
}

// write sends a page, whole or not at all.
func (h *Handler) write(w http.ResponseWriter, r *http.Request, a answer, err error) {
	if err != nil {
		a = explain(err)
	}
	if a.goTo != "" {
		w.Header().Set("Location", a.goTo) // http.Redirect would make it absolute, without the path that was stripped
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	f := frame{Title: a.title, Page: a.page, Writes: h.config.AllowWrites, Values: !h.config.HideValues, Body: a.body, offset: h.offset(r.Context())}
	if info, err := h.info(r.Context()); err == nil {
		f.Store, f.Problems, f.invocation = info.Path, info.Warnings, invocationOf(&info)
		f.Locked = h.lacksSocket(&info)
		if info.ID != "" { // it is a file, not the address of a service
			f.Store = filepath.Base(info.Path)
		}
	}
	if s, ok := h.guard.Store().(invoker); ok {
		f.Restart, f.invocation, f.Locked = s.Restart(), s.Invocation(), s.Unwritable(r.Context())
	}
	if hasStalled(r.Context()) { // whatever was read may be incomplete
		a = stalledPage(r)
		f.Title, f.Page, f.Body = a.title, a.page, a.body
	}
	f.Offers, f.Revisit = a.offers, h.revisit(r, a)
	var page bytes.Buffer
	if err := h.pages[a.page].Execute(&page, f); err != nil {
		h.log.Error("idem ui", "page", a.page, "error", err)
		http.Error(w, "The page could not be rendered.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(cmp.Or(a.status, http.StatusOK))
	_, _ = page.WriteTo(w)
}

// revisit returns the address that stands for the answer to a form in the browser's history, or ""
// for another page. No answer is cached, so the browser could only offer to send the form again.
func (h *Handler) revisit(r *http.Request, a answer) string {
	switch form := r.PostForm; {
	case r.Method != http.MethodPost:
		return ""
	case a.again != "":
		return a.again
	case form.Has("key"):
		return recordLink(form.Get("key"))
	case form.Has("bucket"):
		return eventLink{Bucket: form.Get("bucket")}.List(form.Has("id") || !form.Has("number"))
	}
	if f, err := h.filterOf(r.Form); err == nil {
		return f.With()
	}
	return "records"
}

var errNoFile = errors.New("the store has no file")

// infoTime is for how long it counts: one page asks several times, which may each cost an opening of the file.
const infoTime = time.Second

func (h *Handler) info(ctx context.Context) (idem.BoltInfo, error) {
	s, ok := capability.As[capability.Informer](h.guard.Store())
	if !ok {
		return idem.BoltInfo{}, errNoFile
	}
	select {
	case h.asking <- struct{}{}:
		defer func() { <-h.asking }()
	case <-ctx.Done():
		return idem.BoltInfo{}, ctx.Err()
	}
	if time.Since(h.asked) < infoTime {
		return h.about, nil
	}
	info, err := s.Info(ctx)
	if err == nil {
		h.about, h.asked = info, time.Now()
	}
	return info, err
}

// offset converts between the store's time and the dates on a page.
func (h *Handler) offset(ctx context.Context) shown.ClockOffset {
	info, err := h.info(ctx)
	if errors.Is(err, errNoFile) {
		return shown.OffsetOfStore(ctx, h.guard.Store())
	}
	return shown.OffsetOf(&info)
}

// problem is an error that a person is told about.
type problem struct {
	status int
	title  string
	text   string
	look   string // address of what may be looked at now, or ""
}

func (p *problem) Error() string { return p.text }

var (
	errNoPage   = &problem{status: http.StatusNotFound, title: "No such page", text: "There is nothing at this address."}
	errForeign  = &problem{status: http.StatusForbidden, title: "Request rejected", text: "Cross-origin request rejected. Nothing was changed."}
	errReadOnly = &problem{
		status: http.StatusForbidden, title: "Read only",
		text: "Nothing was changed.",
	}
)

func unreadableForm(err error) error {
	return &problem{status: http.StatusBadRequest, title: "Invalid request", text: "The form is not readable: " + err.Error() + "."}
}

// explain returns the page for an error.
func explain(err error) answer {
	p := (*problem)(nil)
	if !errors.As(err, &p) {
		p = &problem{status: http.StatusInternalServerError, title: "The store did not answer", text: err.Error()}
		switch {
		case errors.Is(err, idem.ErrInvalidKey), errors.Is(err, idem.ErrInvalidInput):
			p.status, p.title = http.StatusBadRequest, "Invalid request"
		case errors.Is(err, idem.ErrReadOnly):
			p.status, p.title = http.StatusForbidden, "Read only"
		case errors.Is(err, idem.ErrLocked), errors.Is(err, context.DeadlineExceeded):
			p.status, p.title = http.StatusServiceUnavailable, "The store is busy"
		}
	}
	return answer{page: "error", title: p.title, status: p.status, body: map[string]string{"Text": p.text, "Look": p.look}}
}
