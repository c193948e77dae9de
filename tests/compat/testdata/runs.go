// Command runs prints the number of sorted runs in idem.db, which no command shows.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/idembolt/idem/internal/engine"
)

func main() {
	ctx := context.Background()
	db, err := engine.Open(ctx, "idem.db", engine.Config{ReadOnly: true, SegmentBytes: 64 << 10})
	if err != nil {
		log.Fatal(err)
	}
	info, err := db.Info(ctx)
	if err := errors.Join(err, db.Close()); err != nil {
		log.Fatal(err)
	}
	fmt.Print(info.Runs)
}
