package rules

// muchFree is the free space from which the freelist outweighs the rest of a short process's commit.
const muchFree = 64 << 20

// IsMostlyFree reports whether a store's file of that size has enough free bytes to be shrunk.
func IsMostlyFree(size, free int64) bool { return free > max(muchFree, size/2) }
