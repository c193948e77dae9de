package sealed

import (
	"errors"
	"fmt"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Try returns the corrupt page or unreadable sector that stops a read, for callers that can do without its result.
func Try(read func()) (problem error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case pagewalk.Problem:
			problem = v
		case interface{ Addr() uintptr }:
			problem = errors.New("a page cannot be read")
		default:
			panic(v)
		}
	}()
	read()
	return nil
}

// Walk offers every readable committed entry of a top-level bucket to accept. It returns the last corrupt page or rejected entry.
func Walk(root pagewalk.Bucket, name []byte, accept func(key, stored []byte) bool) error {
	b, problem := root.Bucket(name)
	stopped := Try(func() {
		b.Walk(nil, func(it pagewalk.Item) bool {
			if !accept(it.Key, it.Value) {
				problem = fmt.Errorf("the checksum of %.80q does not match", it.Key)
			}
			return true
		}, func(d pagewalk.Damage) bool { problem = d.Err; return true })
		if problem == nil {
			problem = b.Verify() // as strict as a write
		}
	})
	if problem = errors.Join(problem, stopped); problem != nil {
		return fmt.Errorf("bucket %s: %w", name, problem)
	}
	return nil
}
