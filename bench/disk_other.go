//go:build !linux

package main

import "os"

func syncData(f *os.File) error { return f.Sync() }

func syncDisks() {}

// deviceBytes is not known here: the column shows 0.
func deviceBytes(string) (int64, error) { return 0, nil }

func treeUsage(int) usage { return usage{} }
