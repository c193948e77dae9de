package main

import "github.com/idembolt/idem"

// This file is compiled with tool.go only against the working tree.
func init() { labelled = []idem.CallOption{idem.WithLabel("an order")} }
