package pagewalk

// Prepare makes a locked file safe for bbolt to open for writing. bbolt overwrites whatever a corrupt freelist names, and without a
// freelist it walks the file in a goroutine where a corrupt page ends the process.
//
// Prepare reads the whole file only if no seal confirms the freelist. It writes only to a file that is sealed or has a bucket named
// marker, and never changes the content. It returns the corruption that it has repaired or worked around.
func Prepare(f File, m Meta, marker []byte) (found []Problem, err error) {
	if c, ok := correctDirectory(f, m); ok {
		found = append(found, Problem{Page: m.Root, Detail: "a bit in the list of buckets was flipped"})
		if err := writeSynced(f, c.page, c.offset); err != nil {
			return nil, err
		}
	}
	if err := CheckDirectory(f, m); err != nil {
		return nil, err
	}
	s, sealed := readSeal(f, m)
	if _, ok := readMetaAt(f, int64(m.TxID%2)*m.PageSize); sealed && !ok { // the next commit overwrites the only copy
		found = append(found, Problem{Page: m.TxID % 2, Detail: "the header was corrupt"})
		if err := writeHeader(f, m); err != nil {
			return nil, err
		}
	}
	p := &Pages{meta: m, r: f}
	usable := p.loadFreelist() && (!sealed || p.freelistSum() == s.freelist)
	if usable && sealed {
		return found, nil
	}

	sound, shared := true, make(map[uint64]bool)
	w := &walker{r: f, meta: m, seen: make(pageSet, m.Pages/64+1), report: func(problem Problem) bool {
		if problem.Detail == reachedTwice {
			shared[problem.Page] = true
		}
		if sound {
			found, sound = append(found, problem), false
		}
		return true
	}}
	if err := w.bucket(m.Root); err != nil {
		return nil, err
	}
	if err := p.checkRoots(shared); err != nil && !sealed {
		return nil, err
	}
	switch {
	case usable: // if a page is both reached and free, nothing shows which of the two is wrong
		return found, w.firstConflict()
	case m.HasFreelist():
		found = append(found, Problem{Page: m.Freelist, Detail: "the freelist was corrupt"})
	case sound:
		return found, nil
	}
	if b, err := p.Root().Bucket(marker); !sealed && (err != nil || !b.Exists()) {
		return nil, found[0]
	}
	return found, replaceFreelist(f, m, sound)
}

// checkRoots returns a Problem if a top-level bucket starts at a free page, or looks sound although its first page is reached
// twice. Without a seal the list of buckets may be wrong, and a write would free the other's page.
func (p *Pages) checkRoots(shared map[uint64]bool) error {
	for c := p.Root().Cursor(nil); ; {
		it, err := c.Next()
		if !it.Nested {
			return err
		}
		if b := p.Root().Open(it); p.IsFree(b.Page()) || shared[b.Page()] && b.Verify() == nil {
			return problemf(b.Page(), "bucket %.80q starts at it, but it is free or belongs to another bucket", it.Key)
		}
	}
}

// firstConflict returns a Problem if the freelist names a page that the walk has reached.
func (w *walker) firstConflict() (conflict error) {
	w.report = func(p Problem) bool {
		if !p.Leaked {
			conflict = p
		}
		return p.Leaked
	}
	if err := w.freelist(); conflict == nil {
		return err
	}
	return conflict
}

// replaceFreelist lets bbolt rebuild the freelist of a sound file. Any other file gets an empty one, because pages that are no
// longer reached may hold records to salvage.
func replaceFreelist(f File, m Meta, sound bool) error {
	m.Freelist = NoFreelist
	if !sound {
		list := shorterList{id: m.Pages, page: make([]byte, m.PageSize)}
		list.putIDs(nil, int(m.PageSize))
		if err := writeSynced(f, list.page, int64(list.id)*m.PageSize); err != nil {
			return err
		}
		m.Freelist, m.Pages = list.id, m.Pages+1
	}
	m.TxID++
	return writeHeader(f, m)
}

func writeHeader(f File, m Meta) error {
	return writeSynced(f, m.header(m.TxID%2), int64(m.TxID%2)*m.PageSize)
}

func writeSynced(f File, b []byte, offset int64) error {
	if _, err := f.WriteAt(b, offset); err != nil {
		return err
	}
	return f.Sync()
}
