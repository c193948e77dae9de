package tests

import (
	"os"
	"strconv"

	"github.com/rogpeppe/go-internal/testscript"
)

// zeroPages overwrites pages of a file with zeros.
//
//	zeropages FILE PAGE…
func zeroPages(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: zeropages FILE PAGE…")
	}
	file, size := []byte(ts.ReadFile(args[0])), os.Getpagesize()
	for _, arg := range args[1:] {
		page, err := strconv.Atoi(arg)
		ts.Check(err)
		clear(file[page*size:][:size])
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), file, 0o600))
}
