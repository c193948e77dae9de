package idemhttp

import "slices"

const setCookie = "Set-Cookie"

// adoptCookies applies to the handler's header what has changed in the cookies of the client's writer. An outer
// middleware, such as a session, holds that writer and sets cookies there on the handler's behalf.
//
// The last cookie of a name wins, so this must precede each of the handler's own changes.
func (rec *recorder) adoptCookies() {
	if rec.status != 0 || rec.hijacked {
		return
	}
	current := rec.w.Header()[setCookie]
	if slices.Equal(current, rec.outerCookies) {
		return
	}
	removed, added := subtract(rec.outerCookies, current), subtract(current, rec.outerCookies)
	rec.header[setCookie] = append(subtract(rec.header[setCookie], removed), added...)
	rec.outerCookies = slices.Clone(current)
}

// subtract returns a copy of values without the first occurrence of each element of others.
func subtract(values, others []string) []string {
	rest := slices.Clone(values)
	for _, other := range others {
		if i := slices.Index(rest, other); i >= 0 {
			rest = slices.Delete(rest, i, i+1)
		}
	}
	return rest
}
