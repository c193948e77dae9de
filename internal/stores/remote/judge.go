package remote

import (
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
)

// knownFor is how long an answer is reused, so that a crowd that waits for one owner does not ask for each of its keys.
const knownFor = 200 * time.Millisecond

// Judge reports whether other processes are alive. It is safe for concurrent use.
type Judge struct {
	ask    func(owner string) (alive bool, err error)
	owners *lru.Cache[string, *sighting]
}

type sighting struct {
	mu    sync.Mutex // held while the server is asked: others wait for the answer
	at    time.Time
	alive bool
}

// NewJudge returns a judge that gets its answers from ask. A server that has started within the owner's timeout may have lost
// confirmations, so ask must report the owner alive then, unless it has closed its session.
func NewJudge(ask func(owner string) (alive bool, err error)) *Judge {
	owners, _ := lru.New[string, *sighting](10_000) // fails only for a size below 1
	return &Judge{ask, owners}
}

// Alive returns false only if the server confirms that the owner's session has ended.
func (j *Judge) Alive(owner string) bool {
	one := new(sighting)
	if seen, ok, _ := j.owners.PeekOrAdd(owner, one); ok {
		one = seen
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	if time.Since(one.at) >= knownFor {
		alive, err := j.ask(owner)
		one.at, one.alive = time.Now(), alive || err != nil
	}
	return one.alive
}
