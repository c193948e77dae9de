package retry

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// systemCuts are what Windows returns in place of ECONNRESET, ECONNABORTED and EPIPE.
var systemCuts = []error{
	syscall.WSAECONNRESET, syscall.WSAECONNABORTED, syscall.ERROR_NETNAME_DELETED,
	syscall.ERROR_BROKEN_PIPE, windows.ERROR_NO_DATA,
}
