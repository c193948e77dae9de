package records

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// StoreName names a store: by its file, or by the address of the service if it has none.
func StoreName(info *idem.BoltInfo) string {
	if !HasFile(info) {
		return info.Path
	}
	return filepath.Base(info.Path)
}

// HasFile reports whether the store is a file, of which size and number of records are known without reading all.
func HasFile(info *idem.BoltInfo) bool { return info.ID != "" }

// FileBlock is the file as labelled lines. heldBy says who has it open, or is "". Without an ID nothing is known of it but what
// can be seen from outside.
func FileBlock(info *idem.BoltInfo, heldBy string) *render.KeyValue {
	var kv render.KeyValue
	line := func(label, format string, value any) { kv.Add(label, render.Text(fmt.Sprintf(format, value))) }
	line("Path", "%s", info.Path)
	if heldBy != "" {
		kv.Add("Held by", render.Yellow.Text(heldBy))
	}
	if info.Mode != 0 {
		kv.Add("File size", render.BytesCell(info.FileBytes))
		line("Mode", "%04o", info.Mode)
	}
	if !HasFile(info) {
		return &kv
	}
	line("Id", "%s", info.ID)
	line("Format", "%d", info.Format)
	line("Created", "%s", info.Created.UTC().Format(time.RFC3339))
	kv.Add("In use", render.BytesCell(info.UsedBytes))
	stored := render.CountCell(info.Records)
	stored.Text += ", including expired and hidden ones"
	kv.Add("Records", stored)
	kv.Add("Record bytes", render.BytesCell(info.RecordBytes))
	line("Version", "%d", info.Version)
	line("Store time", "%s", info.Now.UTC().Format(time.RFC3339))
	if !info.GraceUntil.IsZero() {
		line("Grace until", "%s", shown.OffsetOf(info).Format(info.GraceUntil))
	}
	if info.CacheMisses > 0 { // the first read always misses, so the cache is unused otherwise
		counts := ", hits: " + human.Count(info.CacheHits) + ", misses: " + human.Count(info.CacheMisses)
		line("Cache", "%s", human.Bytes(info.CacheUsedBytes)+counts)
	}
	for _, warning := range info.Warnings {
		kv.Add("Warning", render.Yellow.Text(warning))
	}
	return &kv
}
