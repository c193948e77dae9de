package ui

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// unchanged returns an error if the record is not the one that the person has looked at.
func unchanged(r *http.Request, found *shown.Found) error {
	if r.PostFormValue("version") == strconv.FormatUint(found.Version, 10) {
		return nil
	}
	return meanwhile(idem.ErrConflict, found.Key)
}

// meanwhile explains a conflict.
func meanwhile(err error, key idem.Key) error {
	if errors.Is(err, idem.ErrNotInterrupted) {
		return &problem{status: http.StatusConflict, title: "Still running", look: recordLink(key.String()), text: "Nothing was done: " + visible(err.Error()) + "."}
	}
	if !resolve.Changed(err) {
		return err
	}
	return &problem{
		status: http.StatusConflict, title: "Changed concurrently", look: recordLink(key.String()),
		text: "This record has changed since you loaded it. Nothing was done. Review it and try again.",
	}
}
