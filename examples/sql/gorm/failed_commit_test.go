package gorm_test

import (
	"testing"

	"github.com/idembolt/idem/examples/sql/internal/failedcommit"
)

// GORM's SQLite driver does not roll back after a failed commit.
func TestFailedCommit(t *testing.T) { failedcommit.SQLite(t) }
