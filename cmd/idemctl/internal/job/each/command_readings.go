package each

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/placeholder"
	"github.com/idembolt/idem/internal/schedule/ledger"
)

// commandDigestPrefix starts the Note in which the record of a scope's command holds a digest of
// what the command meant. The fingerprint cannot hold it, because earlier releases would take
// another part for a changed command.
const commandDigestPrefix = "command lines "

func (s *scopeCommand) commandDigestNote(t template) string {
	mac := hmac.New(sha256.New, s.store.Secret())
	mac.Write([]byte(commandDigestPrefix + t.meaning()))
	return commandDigestPrefix + hex.EncodeToString(mac.Sum(nil)[:16])
}

func (t template) sameLines(other template) bool { return t.meaning() == other.meaning() }

// releasedReadings returns the readings under which a command without -I can be stored: that of
// each without the flag, and that of a single list with -I {}. The command may have been given a
// final {}, or {} where the placeholder of -I is now.
func (t template) releasedReadings() (readings []template) {
	spellings := [][]string{t.given, append(slices.Clip(t.given), placeholder.Default)}
	if t.replace != "" {
		spellings = append(spellings, t.words.Expand([]string{placeholder.Default}, 0, 0))
	}
	for _, argv := range spellings {
		for _, p := range []placeholder.Parser{{Lists: t.lists}, {Lists: 1, Only: placeholder.Default}} {
			if reading, err := parseCommand(&p, argv); err == nil && p.Lists == t.lists {
				readings = append(readings, reading)
			}
		}
	}
	return readings
}

// recordedReadings returns the readings of the arguments that the scope may have used, given the record of its command: none if it
// had other arguments, and several if its records cannot tell. No two of them have the same meaning.
func (s *scopeCommand) recordedReadings(ctx context.Context, old *idem.Record) (meant []template, err error) {
	current := s.list.command
	if old.Note == s.commandDigestNote(current) {
		return []template{current}, nil
	}
	for _, reading := range current.releasedReadings() {
		fp, err := s.commandFingerprint(reading)
		if err != nil {
			return nil, err
		}
		matches := old.Fingerprint.Equal(fp)
		if strings.HasPrefix(old.Note, commandDigestPrefix) {
			matches = old.Note == s.commandDigestNote(reading)
		}
		if matches && !slices.ContainsFunc(meant, reading.sameLines) {
			meant = append(meant, reading)
		}
	}
	if len(meant) < 2 {
		return meant, nil
	}
	return s.usedByItems(ctx, meant)
}

// usedByItems returns the only reading whose command lines the scope's items ran, or else all readings.
func (s *scopeCommand) usedByItems(ctx context.Context, readings []template) ([]template, error) {
	var used []template
	for rec, err := range ledger.ScanScope(ctx, s.store, s.flags.Scope) {
		if err != nil {
			return nil, err
		}
		var fitting []template
		for _, reading := range readings {
			// The id of an unusual item differs from its text. Such an item fits no reading.
			fp, err := idem.NewFingerprint(s.store.Secret(), job.ArgvInput(reading.expand(item{text: rec.Key.ID}, 0)))
			if err != nil {
				return nil, err
			}
			if !slices.Contains(rec.Fingerprint.Diff(fp), job.ArgvPart) {
				fitting = append(fitting, reading)
			}
		}
		switch {
		case len(fitting) != 1:
		case used == nil:
			used = fitting
		case used[0].replace != fitting[0].replace: // both releases have worked on the scope
			return readings, nil
		}
	}
	if used == nil {
		return readings, nil
	}
	return used, nil
}
