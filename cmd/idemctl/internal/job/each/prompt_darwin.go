package each

import "golang.org/x/sys/unix"

const getTermios = unix.TIOCGETA

func foregroundGroup(fd int) (int, error) { return unix.IoctlGetInt(fd, unix.TIOCGPGRP) }
