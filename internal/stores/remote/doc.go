// Package remote holds what a store on a database server needs, whichever the server: sessions that
// show whether an owner is alive, the server's clock, a cache of results, and the removal of
// orphaned claims. idempg and idemredis share it.
package remote
