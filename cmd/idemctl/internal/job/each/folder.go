package each

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/schedule"
)

// folders keeps a completed relative path from standing for a file in another folder. The record of
// the batch has the scope's folder, and an item that runs elsewhere has its folder as its label.
//
// It is nil in a chosen store, because deployments and CI change their folder. It is safe for
// concurrent use.
type folders struct {
	here, home worklist.Folder
	away       bool         // here is not home
	share      func() error // stores home.Shared, once
}

// enterFolder compares the working directory with that of the scope. The scope adopts it if it has
// none, or if moved is set.
func (v *invocation) enterFolder(ctx context.Context, moved bool) (*folders, error) {
	if _, chosen, err := v.app.DBPath(); chosen || err != nil {
		return nil, err
	}
	here, ok := workingFolder()
	if !ok { // it was removed, so no relative path exists in it
		return nil, nil
	}
	f := &folders{here: here, home: v.listed.Read(ctx).Folder}
	switch {
	case f.home.Path == "":
		if err := f.update(ctx, v, func(home *worklist.Folder) { *home = cmp.Or(*home, here) }); err != nil {
			v.report.warn("the folder of this job was not stored, so a call in another one may skip files with the same names: " + err.Error())
		}
	case moved && (f.home.Shared || !f.isHere(f.home)):
		here.Since = v.store.Now().UTC()
		if err := f.update(ctx, v, func(home *worklist.Folder) { *home = here }); err != nil {
			return nil, fmt.Errorf("store the new folder of the job: %w", err)
		}
		v.report.warn(fmt.Sprintf("the completed items of scope %s %s as the files in %s", v.flags.Scope, v.flags.tense("now count", "would count"), here.Path))
	}
	f.away = !f.isHere(f.home)
	if f.home.Path == "" { // it was not stored
		return nil, nil
	}
	f.share = sync.OnceValue(func() error {
		if !f.away || f.home.Shared || v.flags.dryRun {
			return nil
		}
		if err := v.listed.UpdateFolder(ctx, func(home *worklist.Folder) { home.Shared = true }); err != nil {
			return fmt.Errorf("store that the job runs in a second folder: %w", err)
		}
		return nil
	})
	return f, nil
}

// update changes the scope's folder. A dry run changes only its copy.
func (f *folders) update(ctx context.Context, v *invocation, change func(*worklist.Folder)) error {
	if v.flags.dryRun {
		change(&f.home)
		return nil
	}
	return v.listed.UpdateFolder(ctx, func(home *worklist.Folder) {
		change(home)
		f.home = *home
	})
}

// workingFolder names the working directory with valid text that fits a label.
func workingFolder() (_ worklist.Folder, ok bool) {
	path, err := os.Getwd() // $PWD, if that leads here
	if err != nil {
		return worklist.Folder{}, false
	}
	resolved, _ := filepath.EvalSymlinks(path) // a parent may be unreadable
	return worklist.Folder{Path: idem.IDFor(path), Resolved: idem.IDFor(cmp.Or(resolved, path))}, true
}

func (f *folders) isHere(other worklist.Folder) bool {
	return other.Path == f.here.Path || other.Resolved == f.here.Resolved || other.Path == f.here.Resolved
}

// label returns the label for the records that this call writes, or "".
func (f *folders) label() (string, error) {
	if f == nil || !f.away && !f.home.Shared && f.home.Since.IsZero() { // the scope has only been here
		return "", nil
	}
	return f.here.Path, f.share()
}

// mayHoldBack reports whether only the item's record can show that it is done in this folder.
func (f *folders) mayHoldBack(l *list, it item) bool {
	return f != nil && (f.away || f.home.Shared) && slices.ContainsFunc(l.names(it), isRelativeFile)
}

// ranIn returns the folder of the attempt that rec stands for.
func (f *folders) ranIn(rec *idem.Record) worklist.Folder {
	if rec.Label == "" || rec.Label == f.home.Path || rec.StartedAt.Before(f.home.Since) {
		return f.home
	}
	return worklist.Folder{Path: rec.Label, Resolved: rec.Label}
}

// names returns the parts of an item's key that could be paths.
func (l *list) names(it item) []string {
	if l.table != nil {
		return []string{it.text}
	}
	return it.listValues()
}

func isRelativeFile(name string) bool {
	if filepath.IsAbs(name) {
		return false
	}
	_, err := os.Lstat(name)
	return err == nil
}

// sameFile reports whether a relative path leads to the same file from folder as from here, as
// ../data/a.csv can.
func sameFile(folder, name string) bool {
	there, err := os.Stat(folder + string(filepath.Separator) + name) // Join would cancel ".." against a link
	if err != nil {
		return false
	}
	here, err := os.Stat(name)
	return err == nil && os.SameFile(here, there)
}

// heldByFolder returns the outcome of an item that rec has completed for a file in another folder.
func (f *finder) heldByFolder(it item, rec *idem.Record) (_ itemOutcome, held bool) {
	if f.folders == nil || rec.State != idem.Completed || job.Failed(rec) {
		return itemOutcome{}, false
	}
	there := f.folders.ranIn(rec)
	if f.folders.isHere(there) || !slices.ContainsFunc(f.list.names(it), func(name string) bool {
		return isRelativeFile(name) && !f.comparesFile(it, rec, name) && !sameFile(there.Resolved, name)
	}) {
		return itemOutcome{}, false
	}
	o := itemOutcome{Status: schedule.Failed, Expires: f.expiry(*rec)}
	o.Detail.ranIn = there.Path
	return o, true
}

// comparesFile reports whether the file is an --input whose content decides about the item. A
// record from before that flag would adopt the content of the other file unseen.
func (f *finder) comparesFile(it item, rec *idem.Record, name string) bool {
	return slices.ContainsFunc(f.list.inputs(it), func(path string) bool {
		return filepath.Clean(path) == filepath.Clean(name) &&
			(rec.Imported() || slices.Contains(rec.Fingerprint.Names(), job.InputName(path)))
	})
}

// otherFolders counts the items that heldByFolder has held back.
type otherFolders struct {
	items int
	first string // the folder of the first
}

// reportOtherFolders advises on the items that are completed in another folder. It names
// --accept-command only if that folder is gone, because it would skip the files of a second one.
func (r *eachReport) reportOtherFolders() {
	held := r.sum.otherFolders
	if held.items == 0 {
		return
	}
	advice := "otherwise call each in " + held.first
	if _, err := os.Stat(held.first); errors.Is(err, fs.ErrNotExist) {
		advice = fmt.Sprintf("only if %s has moved here, pass --accept-command once, which skips them", held.first)
	}
	r.warn(fmt.Sprintf("%s did not run, because scope %s has completed the same relative path in another folder: "+
		"if these are other files, list only them under another --scope, in which every listed item runs; %s",
		human.Plural(held.items, "item"), r.sum.Scope, advice))
}
