package report

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/platform/disk"
)

// diagnoseModes looks at who else may use the file. Windows has no modes: what it shows as such says nothing.
func diagnoseModes(f *findings, s *statistics) {
	if runtime.GOOS == "windows" {
		return
	}
	dir := filepath.Dir(s.path)
	dirMode := modeOf(dir)
	diagnoseFileMode(f, s, dirMode)
	if dirMode&0o022 == 0 || dirMode&fs.ModeSticky != 0 {
		return
	}
	given := advice{fix: "Make the directory writable only by its owner.", commands: []string{"chmod go-w " + render.ShellQuote(dir)}}
	if isForGroup(dirMode, dirMode) {
		given = keepGroup(dirMode&0o002 != 0, "chmod o-w "+render.ShellQuote(dir))
	}
	given.why = "Other users can put another file in its place: every key would be new."
	f.add(severityWarning, "wide-folder", fmt.Sprintf("The file's directory has mode %04o", dirMode.Perm()), given)
}

func diagnoseFileMode(f *findings, s *statistics, dirMode fs.FileMode) {
	mode := s.info.Mode
	journal := app.JournalPath(s.path)
	journalMode, files := modeOf(journal), render.ShellQuote(s.path)
	if (mode|journalMode)&0o077 == 0 {
		return
	}
	if journalMode&0o077 != 0 {
		files += " " + render.ShellQuote(journal)
	}
	seen := fmt.Sprintf("The file has mode %04o", mode)
	given := advice{fix: "Make the file private.", commands: []string{"chmod 600 " + files}}
	if mode&0o070 != 0 && isForGroup(mode, dirMode) {
		given = keepGroup((mode|journalMode)&0o007 != 0, "chmod o= "+files)
	}
	if disk.HasWiderAccess(journal, s.path) {
		seen += fmt.Sprintf(", but its journal, with mode %04o, admits other users", journalMode)
		given.fix += " Give the journal the same group, mode and ACL, or restart the programs that use it."
	}
	given.why = "Other users can read the stored results, or change them."
	f.add(severityWarning, "wide-mode", seen, given)
}

// modeOf returns 0 for a path that cannot be examined.
func modeOf(path string) fs.FileMode {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Mode()
}

// isForGroup reports whether a file or directory is set up for its group: the directory is setgid, or the group may write while
// others may not. The service itself may then depend on the group's access.
func isForGroup(mode, dirMode fs.FileMode) bool {
	return dirMode&fs.ModeSetgid != 0 || mode&0o022 == 0o020
}

// keepGroup is advice that takes nothing from the group.
func keepGroup(admitsOthers bool, excludeOthers string) advice {
	if admitsOthers {
		return advice{fix: "Limit access to the owner and the group.", commands: []string{excludeOthers}}
	}
	return advice{fix: "Check that the group has only users who need the store; see docs/deploying.md."}
}
