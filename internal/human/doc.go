// Package human converts between values and the text that people type and read. It parses keywords,
// durations, sizes and dates, formats quantities, quotes printed commands, and masks the URLs in
// errors. idemctl, the admin API and the web UI share it, so they use the same spellings.
//
// The parsers reject a spelling that has two plausible meanings.
package human
