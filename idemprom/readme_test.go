package idemprom_test

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/readme"
)

func TestReadmeProgram(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	readme.Program(t)
}
