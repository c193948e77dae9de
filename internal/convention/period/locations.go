package period

import (
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
)

// locations saves reading a zone file for every key. It is bounded because the names come from keys.
var locations = sync.OnceValue(func() *lru.Cache[string, *time.Location] {
	const size = 512
	cache, _ := lru.New[string, *time.Location](size) // fails only for a size below 1
	return cache
})

// locationOf returns the zone with that name, or nil if it cannot be loaded.
func locationOf(name string) *time.Location {
	location, cached := locations().Get(name)
	if !cached {
		location, _ = time.LoadLocation(name)
		locations().Add(name, location)
	}
	return location
}
