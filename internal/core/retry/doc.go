// Package retry decides whether an operation that failed may have taken effect, and whether and
// when to repeat it. It also provides the pause between two tries.
package retry
