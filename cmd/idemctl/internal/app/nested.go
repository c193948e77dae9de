package app

import "github.com/idembolt/idem/cmd/idemctl/internal/render"

// parentDBVariable holds the URL, without passwords, of the server that an enclosing run or each got from --db.
const parentDBVariable = "IDEM_PARENT_DB"

// ChildEnv returns the variables that let a nested call notice that it has not inherited the server. They leave IDEM_DB alone:
// a nested call that changed its store would repeat the work it has recorded.
func (h *Handle) ChildEnv() []string {
	if h.server == nil || h.app.Flags.DB == "" {
		return nil
	}
	return []string{parentDBVariable + "=" + h.Path}
}

// warnNested warns once if a call without --db uses a file although the enclosing call uses a server.
func (a *App) warnNested() {
	if a.warnedNested || a.Flags.DB != "" || a.addr() != "" || a.OnServer() {
		return
	}
	parent := a.Getenv(parentDBVariable)
	path, _, err := a.DBPath()
	if parent == "" || err != nil { // the caller reports the error
		return
	}
	a.warnedNested = true
	a.Warn("this call uses the local file %s, not the store of the enclosing call, %s, because --db is not inherited: "+
		"pass --db %s to keep the file, or set IDEM_DB to the URL to share that store, where work that the file has recorded as finished runs again",
		render.Printable(path), render.Printable(hidePasswords(parent)), render.ShellQuote(path))
}
