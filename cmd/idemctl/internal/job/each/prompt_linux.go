package each

import "golang.org/x/sys/unix"

const getTermios = unix.TCGETS

func foregroundGroup(fd int) (int, error) {
	group, err := unix.IoctlGetUint32(fd, unix.TIOCGPGRP)
	return int(group), err
}
