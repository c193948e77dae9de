package idempg

import (
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"
)

func TestMalformedColumnsAreErrors(t *testing.T) {
	for _, text := range []string{`\x0`, `\xzz`, `a\`, `a\01`, `\400`, `\089`} {
		require.Error(t, new(bytea).ScanText(pgtype.Text{String: text, Valid: true}), text)
	}
	for _, text := range []string{`\xzz`, `\x00`, `\x7fffffffffffffff`, `\x8000000000000000`} {
		require.Error(t, new(instant).ScanText(pgtype.Text{String: text, Valid: true}), text)
	}
}
