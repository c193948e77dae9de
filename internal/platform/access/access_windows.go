package access

import "os"

func copyRights(*os.File, string, os.FileInfo, Purpose) error { return nil }

func isWider(string, string) bool { return false }
