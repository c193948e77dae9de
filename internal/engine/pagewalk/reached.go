package pagewalk

import (
	"bytes"
	"sort"
)

// reached is the leaf that a lookup has come to, and the checks that it has passed since. The zero
// value serves no key.
type reached struct {
	node
	// Every key strictly between these takes the same way through the branches, even through
	// corrupt ones, because it has the same order to each key that was consulted. nil is no bound.
	above, below []byte
	serves       bool

	owned, sound bool
	// provedGap is 1 + the element before which trusted neighbours have proved a key absent, or 0.
	provedGap int
}

// reach returns the leaf of a key. It uses fresh if the bucket remembers nothing.
func (b *Bucket) reach(key []byte, fresh *reached) (r *reached, err error) {
	if r = b.last; r == nil {
		fresh.node, _, err = b.descend(func(n node) int { return n.route(key) })
		return fresh, err
	}
	if !r.covers(key) {
		*r = reached{}
		r.node, _, err = b.descend(func(n node) int { return r.narrow(&n, key) })
		r.serves = err == nil
	}
	return r, err
}

func (r *reached) covers(key []byte) bool {
	return r.serves && bytes.Compare(r.above, key) < 0 && (r.below == nil || bytes.Compare(key, r.below) < 0)
}

// narrow is node.route, and moves the bounds to the nearest keys that its search consults.
func (r *reached) narrow(n *node, key []byte) int {
	return routeOf(sort.Find(n.count, func(i int) int {
		other := n.key(i)
		order := bytes.Compare(key, other)
		if order >= 0 && bytes.Compare(other, r.above) > 0 {
			r.above = other
		}
		if order <= 0 && (r.below == nil || bytes.Compare(other, r.below) < 0) {
			r.below = other
		}
		return order
	}))
}
