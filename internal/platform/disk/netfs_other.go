//go:build !linux

package disk

func networkFS(string) string { return "" }

func sharedFolder(string) string { return "" }
