package run

import (
	"iter"
	"slices"
)

// route means that a filter has every key of a table or a run, each in one of some groups. Without
// groups, it means nothing. It stays true for good, because a filter forgets no key.
type route struct {
	filter *RoutingFilter
	groups uint64
}

func (r route) exists() bool { return r.groups != 0 }

// commonRoute returns the route of all keys of several parts, if one filter has them.
func commonRoute[Part *Table | *Run](parts []Part, routeOf func(Part) route) (all route) {
	for _, part := range parts {
		r := routeOf(part)
		if !r.exists() || all.exists() && r.filter != all.filter {
			return route{}
		}
		all = route{r.filter, all.groups | r.groups}
	}
	return all
}

func (t *Table) currentRoute() route {
	if r := t.route.Load(); r != nil {
		return *r
	}
	return route{}
}

// Unrouted yields the tables that f has neither added nor skipped, from the newest run.
func (s Set) Unrouted(f *RoutingFilter) iter.Seq[*Table] {
	return func(yield func(*Table) bool) {
		for _, r := range s {
			if r.route.filter == f {
				continue
			}
			for _, t := range r.Tables {
				if t.currentRoute().filter != f && !yield(t) {
					return
				}
			}
		}
	}
}

// RoutedBy returns the same runs. Once they are published, those whose tables f has use that filter.
func (s Set) RoutedBy(f *RoutingFilter) Set {
	s = slices.Clone(s)
	for i, r := range s {
		if r.route.filter != f && commonRoute(r.Tables, (*Table).currentRoute).filter == f {
			s[i] = &Run{ID: r.ID, After: r.After, Tables: r.Tables}
		}
	}
	return s
}

// IsRouted reports whether lookups in the run use a RoutingFilter.
func (r *Run) IsRouted() bool { return r.route.exists() }

// query is one key on its way through the runs. It asks their routing filter once.
type query struct {
	hash   uint64
	asked  *RoutingFilter
	groups uint64 // its answer
}

// rulesOut reports whether a routing filter proves that a run lacks the key.
func (q *query) rulesOut(r *Run) bool {
	if !r.IsRouted() {
		return false
	}
	if r.route.filter != q.asked {
		q.asked, q.groups = r.route.filter, r.route.filter.groupsOf(shorten(q.hash))
	}
	return q.groups&r.route.groups == 0
}

// skip returns the runs from the newest one that is not ruled out.
func (q *query) skip(s Set) Set {
	for len(s) > 0 && q.rulesOut(s[0]) {
		s = s[1:]
	}
	return s
}
