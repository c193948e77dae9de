// Package result stores and reads the results that need more than the value of one record: large
// values, which are split into chunks, and the exit status and output of a command. Both are stored
// formats, described in docs/format.md.
package result
