package ui

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRecordOfAGoBatchLinksToIt(t *testing.T) {
	b := newTab(t)
	b.runBatch(t, "a")
	_, err := b.call(t, "1", nil)
	require.NoError(t, err)
	for key, want := range map[string]string{"order/1": "Records", "upload/a": "Records · Batch upload"} {
		b.open(t, "record?key="+key)
		require.Equal(t, want, eval[string](t, b, `document.querySelector(".crumb").innerText`))
	}
}
