package idemhttp

import (
	"net/http"
	"slices"
)

// outerChanges are the headers, other than cookies, that an outer middleware has changed on the
// client's writer while the handler ran, as a session does when it is saved. They reach that
// client, but are never stored, because they may belong to its session.
type outerChanges struct {
	seen    http.Header // the header of the client's writer after the recorder last set it
	changed http.Header // a name without values was deleted
}

// collect notes how the header of the client's writer differs from what was seen.
func (o *outerChanges) collect(current http.Header) {
	for name, values := range current {
		o.compare(name, values)
	}
	for name := range o.seen {
		if _, stays := current[name]; !stays {
			o.compare(name, nil)
		}
	}
}

func (o *outerChanges) compare(name string, values []string) {
	if name == setCookie || slices.Equal(values, o.seen[name]) {
		return
	}
	if o.changed == nil {
		o.changed = make(http.Header)
	}
	o.changed[name] = slices.Clone(values)
}

// setClientHeader gives the client's writer the handler's header and the changes of outer
// middleware. If both have changed a name, the handler's values win, as they do in a replay.
func (rec *recorder) setClientHeader(own http.Header) {
	h := rec.w.Header()
	replaceHeader(h, own)
	for name, values := range rec.outerChanges.changed {
		switch {
		case !slices.Equal(own[name], rec.outer[name]):
		case len(values) == 0:
			delete(h, name)
		default:
			h[name] = values
		}
	}
}
