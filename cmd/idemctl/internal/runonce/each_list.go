package runonce

import (
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/items"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// listFlags specify where the items come from.
type listFlags struct {
	file string
	null bool
}

func (f *eachFlags) registerList(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.VarP(app.NewTextFlag("file", &f.file), "file", "a", "read the items from `FILE` instead of standard input")
	flags.BoolVarP(&f.null, "null", "0", false, "items are separated by NUL, as from find -print0")
}

// item is one unit of work.
type item struct {
	id      string     // of its key
	text    string     // as the list has it
	number  int64      // its position in the list, from 1
	columns idem.Parts // the values of a row that the command uses; nil for a line
}

// list is the items of a batch and their command.
type list struct {
	command template
	from    io.Reader
	file    *os.File // nil for standard input
	null    bool
}

func openList(a *app.App, f *eachFlags, argv []string) (l *list, err error) {
	l = &list{from: a.In, null: f.null}
	if l.command, err = newTemplate(argv); err != nil {
		return nil, err
	}
	if f.file != "" && f.file != "-" {
		if l.file, err = os.Open(f.file); err != nil {
			return nil, app.Usage("--file: %w", err)
		}
		l.from = l.file
	} else if render.IsTTY(l.from) {
		return nil, app.Usage("no list is given: pipe the items into idemctl each, or pass --file")
	}
	return l, nil
}

func (l *list) close() { _ = l.file.Close() }

// items yields the items as they arrive. An error ends the sequence.
func (l *list) items(yield func(item, error) bool) {
	var number int64
	for text, err := range items.Read(l.from, l.null) {
		number++
		if !yield(item{id: items.ID(text), text: text, number: number}, err) {
			return
		}
	}
}

// count returns the length of a list in a regular file without consuming it, or 0.
func (l *list) count() (n int64) {
	f, ok := l.from.(*os.File)
	if !ok {
		return 0
	}
	info, statErr := f.Stat()
	if statErr != nil || !info.Mode().IsRegular() {
		return 0
	}
	for range items.Read(io.NewSectionReader(f, 0, info.Size()), l.null) {
		n++
	}
	return n
}

// inputs returns the paths of --input for an item.
func (l *list) inputs(item) []string { return nil }

// identity returns the template that derives the keys, whatever the format of the list. It is "" for plain lines.
func (l *list) identity() string { return "" }
