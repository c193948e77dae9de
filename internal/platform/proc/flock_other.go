//go:build !linux

package proc

func lockHolder(string) (int, bool) { return 0, false }

func printableCommand(int) string { return "" }
