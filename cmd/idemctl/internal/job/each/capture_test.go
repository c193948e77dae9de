package each

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/result"
)

func TestCaptureTagsLinesWhereverWritesEnd(t *testing.T) {
	const output, want = "a\n\nb\r\n1%\r2%\rc", "T\ta\nT\t\nT\tb\r\nT\t1%\rT\t2%\rT\tc"
	for cut := range len(output) {
		var printed strings.Builder
		release := func(h *heldOutput) { require.NoError(t, h.release(&printed, &printed)) }
		c := &capture{}
		c.stdout = captureStream{of: c, id: result.Stdout, held: &c.both, tag: "T\t", last: '\n', onLines: release}
		for _, part := range []string{output[:cut], output[cut:]} {
			_, err := c.stdout.Write([]byte(part))
			require.NoError(t, err)
			require.Regexp(t, `(^|[\r\n])$`, printed.String())
		}
		require.NoError(t, c.close())
		release(&c.both)
		require.Equal(t, want, printed.String())
	}
}
