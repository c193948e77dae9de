package wal

import "os"

// Processes do not share a journal on Windows.

func enrol(*os.File) {}

func resign(*os.File) bool { return true }
