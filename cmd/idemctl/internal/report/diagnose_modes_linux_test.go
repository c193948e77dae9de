package report

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAdviceOnModesKeepsAGroup(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		dir, file, journal fs.FileMode
		commands           string
		widerJournal       bool
	}{
		"private":              {0o700, 0o600, 0o600, "", false},
		"readable":             {0o755, 0o644, 0o644, "chmod 600 D/db D/db.journal", false},
		"only the journal":     {0o755, 0o600, 0o644, "chmod 600 D/db D/db.journal", true},
		"everybody writes":     {0o777, 0o666, 0o600, "chmod 600 D/db; chmod go-w D", false},
		"a group":              {0o770, 0o660, 0o660, "", false},
		"wider than the group": {fs.ModeSetgid | 0o770, 0o640, 0o660, "", true},
		"a group and others":   {fs.ModeSetgid | 0o777, 0o664, 0o664, "chmod o= D/db D/db.journal; chmod o-w D", false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.Chmod(dir, tt.dir))
			path := filepath.Join(dir, "db")
			for file, mode := range map[string]fs.FileMode{path: tt.file, path + ".journal": tt.journal} {
				require.NoError(t, os.WriteFile(file, nil, 0o600))
				require.NoError(t, os.Chmod(file, mode))
			}
			all := found(t, func(s *statistics) { s.path, s.info.Mode = path, tt.file })
			commands := strings.Join(append(all["wide-mode"].Commands, all["wide-folder"].Commands...), "; ")
			require.Equal(t, tt.commands, strings.ReplaceAll(commands, dir, "D"))
			require.Equal(t, tt.widerJournal, strings.Contains(all["wide-mode"].Fix, "journal"))
		})
	}
}
