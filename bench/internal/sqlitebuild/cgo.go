package sqlitebuild

/*
#ifndef HAVE_FDATASYNC
#define HAVE_FDATASYNC 0
#endif
*/
import "C"

// This file is compiled with the same CGO_CFLAGS as the driver. The program's build information
// is no substitute, because it omits them under -trimpath.
const hasFdatasync = C.HAVE_FDATASYNC != 0
