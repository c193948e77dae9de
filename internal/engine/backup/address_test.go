package backup

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSecondMapIsExplainedOnlyOn32Bits(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		err       error
		bits      int
		explained bool
	}{
		"opening":       {fmt.Errorf("open the copy: %w", syscall.ENOMEM), 32, true},
		"growing":       {errors.New("mmap allocate error: " + syscall.ENOMEM.Error()), 32, true},
		"64 bits":       {syscall.ENOMEM, 64, false},
		"another error": {syscall.EIO, 32, false},
		"no error":      {nil, 32, false},
	} {
		err := explainSecondMap(c.err, c.bits)
		require.ErrorIs(t, err, c.err, name)
		require.Equal(t, c.explained, errors.Is(err, errSecondMap), name)
	}
}
