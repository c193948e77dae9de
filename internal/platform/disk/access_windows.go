package disk

import "os"

func copyRights(*os.File, string, os.FileInfo, AccessPurpose) error { return nil }

func isWider(string, string) bool { return false }
