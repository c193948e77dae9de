//go:build !unix

package runner

import "os"

var errGone = os.ErrClosed
