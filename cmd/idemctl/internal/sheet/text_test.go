package sheet

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIsPlainText(t *testing.T) {
	for _, cell := range []string{"Ada", "José Müller", "张伟", "name17", "12 Main St", "Hauptstr. 5, 10115 Berlin", "a.1.2@example.com"} {
		require.True(t, IsPlainText(cell), cell)
	}
	for _, cell := range []string{
		"", "1200", "1E5", "12 kg", "R$ 1200", "1 234,50 zł", "5 PM", "WAHR", "#N/A", `="Ada"`, "Sep-26", "01. Okt", "05-mrt-26", "Jan 5, 2026",
		"5 de marzo de 2026", "5 марта 2026 г.", "2026년 3월 5일", "JosÃ© MÃ¼ller", "HauptstraÃŸe 5", "Wa??sa",
	} {
		require.False(t, IsPlainText(cell), cell)
	}
}
