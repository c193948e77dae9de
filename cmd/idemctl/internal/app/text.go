package app

import (
	"fmt"

	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
)

// WereAre is "1 attempt was" or "2 attempts were".
func WereAre(n int64, noun string) string { return verb(n, noun, "was", "were") }

// IsAre is "1 attempt is" or "2 attempts are".
func IsAre(n int64, noun string) string { return verb(n, noun, "is", "are") }

// HaveHas is "1 key has" or "2 keys have".
func HaveHas(n int64, noun string) string { return verb(n, noun, "has", "have") }

func verb(n int64, noun, one, many string) string {
	if n == 1 {
		many = one
	}
	return human.Plural(n, noun) + " " + many
}

// OrNone is an empty cell for an empty text.
func OrNone(s string) render.Cell {
	if s == "" {
		return render.NoCell()
	}
	return render.Text(s)
}

// Optional is null in JSON for an empty text.
func Optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// OrEmpty is the reverse of Optional.
func OrEmpty(s *string) *string {
	if s == nil {
		return new(string)
	}
	return s
}

// QuoteAll quotes texts for a message.
func QuoteAll(texts []string) []string {
	quoted := make([]string, len(texts))
	for i, text := range texts {
		quoted[i] = fmt.Sprintf("%q", text)
	}
	return quoted
}
