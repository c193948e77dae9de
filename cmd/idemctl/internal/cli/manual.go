package cli

import (
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/manpage"
)

// WriteManual writes a page for man of idemctl and of each of its commands into a folder. That of idemctl has the help topics,
// too.
func WriteManual(dir string) error {
	root := newRootCommand(&app.App{})
	topics := []manpage.Section{
		{Title: "EXIT STATUS", Text: exitCodesText()}, {Title: "ENVIRONMENT", Text: environmentText},
		{Title: "KEYS", Text: keysText}, {Title: "FORMATTING", Text: formattingText},
		{Title: "FILTERS", Text: filtersText}, {Title: "RECORDS", Text: recordsText},
		{Title: "SPELLINGS", Text: spellingsText}, {Title: "STORES IN USE", Text: storesText},
	}
	if err := writePage(dir, root, topics...); err != nil {
		return err
	}
	for _, f := range families() {
		for _, name := range f.names {
			cmd, _, err := root.Find([]string{name})
			if err != nil {
				return err
			}
			for _, one := range append(cmd.Commands(), cmd) {
				if err := writePage(dir, one); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func writePage(dir string, cmd *cobra.Command, more ...manpage.Section) error {
	return os.WriteFile(filepath.Join(dir, manpage.Name(cmd)+".1"), manpage.Page(cmd, more...), 0o644)
}
