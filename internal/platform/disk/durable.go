package disk

import (
	"crypto/rand"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// This file makes files and their names survive a crash of the machine: the few calls
// for it differ from system to system, and so does what they refuse.

// temporaryInfix and 16 hexadecimal digits name a file while it is made.
const temporaryInfix = ".idem-new-"

// TemporaryName returns a new name under which to make the file that path is to name, so
// that no half-made file ever has that name.
func TemporaryName(path string) string {
	var random [8]byte
	rand.Read(random[:])
	return path + temporaryInfix + hex.EncodeToString(random[:])
}

// RemoveLeftovers clears away what was begun under a TemporaryName of path and never got its
// own, best effort. The caller holds the real file, so nobody needs them.
func RemoveLeftovers(path string) { removeLeftovers(path, 0) }

// abandonedTime is for how long nobody has written to a file that is abandoned.
const abandonedTime = 24 * time.Hour

// RemoveAbandoned is RemoveLeftovers for a caller beside whom others may be making the same file.
func RemoveAbandoned(path string) { removeLeftovers(path, abandonedTime) }

func removeLeftovers(path string, untouched time.Duration) {
	dir, base := filepath.Split(path)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return
	}
	for _, e := range entries {
		random, found := strings.CutPrefix(e.Name(), base+temporaryInfix)
		random, _, _ = strings.Cut(random, temporaryInfix) // a temporary store is itself created under a temporary name
		if !found || len(random) != 16 {
			continue
		}
		if info, err := e.Info(); untouched == 0 || err == nil && time.Since(info.ModTime()) >= untouched {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}
