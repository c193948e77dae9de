package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// cardLimit is the amount above which the provider declines.
const cardLimit = 1_000_000

const (
	// keyRetention is how long the provider remembers a key. After that, the key moves money again.
	keyRetention = 24 * time.Hour
	// searchLag is how long a new movement takes to appear in a search.
	searchLag = time.Minute
)

var errDeclined = errors.New("declined: over the limit of the card")

// provider pretends to be who moves the money. It keeps a file of its own, one line
// of JSON for each movement, and makes one movement per key within keyRetention.
type provider struct {
	delay time.Duration // between a movement and the answer

	mu        sync.Mutex
	file      *os.File
	made      map[string]movement // the latest of each key
	movements []movement
}

type movement struct {
	ID     string    `json:"id"`
	Key    string    `json:"key"`
	Op     string    `json:"op"`
	Order  string    `json:"order"`
	Amount int64     `json:"amount"`
	At     time.Time `json:"at"`
}

func openProvider(path string, delay time.Duration) (*provider, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	p := &provider{delay: delay, file: file, made: make(map[string]movement)}
	if err := p.load(); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
	}
	return p, nil
}

// load reads the movements. It removes a last line that a kill left incomplete:
// that movement was never confirmed.
func (p *provider) load() error {
	data, err := io.ReadAll(p.file)
	if err != nil {
		return err
	}
	complete := bytes.LastIndexByte(data, '\n') + 1
	for line := range bytes.Lines(data[:complete]) {
		var m movement
		if err := json.Unmarshal(line, &m); err != nil {
			return err
		}
		p.remember(m)
	}
	return os.Truncate(p.file.Name(), int64(complete)) // Windows cannot truncate through a handle that appends
}

// do makes a movement and returns its ID. That the context ends does not say that
// nothing was done.
func (p *provider) do(ctx context.Context, key, op, order string, amount int64) (string, error) {
	m, err := p.enter(movement{Key: key, Op: op, Order: order, Amount: amount})
	if err != nil {
		return "", err
	}
	select {
	case <-time.After(p.delay):
		return m.ID, nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

func (p *provider) enter(m movement) (movement, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if before, ok := p.made[m.Key]; ok && time.Since(before.At) < keyRetention {
		return before, nil
	}
	if m.Amount > cardLimit {
		return m, idem.Permanent(errDeclined)
	}
	m.ID = fmt.Sprintf("m-%d", len(p.movements)+1)
	m.At = time.Now()
	line, err := json.Marshal(m)
	if err != nil {
		return m, err
	}
	if _, err := p.file.Write(append(line, '\n')); err != nil {
		return m, idem.Unknown(err)
	}
	p.remember(m)
	if err := p.file.Sync(); err != nil {
		return m, idem.Unknown(err)
	}
	return m, nil
}

func (p *provider) remember(m movement) {
	p.made[m.Key] = m
	p.movements = append(p.movements, m)
}

// search returns the ID of an order's movement, even if its key has expired.
func (p *provider) search(op, order string) (id string, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.movements {
		if m.Op == op && m.Order == order && time.Since(m.At) >= searchLag {
			return m.ID, true
		}
	}
	return "", false
}

func (p *provider) close() error { return p.file.Close() }
