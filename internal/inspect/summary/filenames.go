package summary

import (
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/idembolt/idem/internal/human"
)

// withoutItem puts gaps where an error names its item: for the id, for the id's file name or its
// masked URL, for what follows the host of any URL, and for any file path. A host remains, because
// two servers fail for different causes.
func withoutItem(text, id string) string {
	text = withoutID(text, id)
	if masked := human.MaskURLs(id); masked != id {
		text = withoutID(text, masked)
	} else if name := id[strings.LastIndexAny(id, `/\`)+1:]; name != id && path.Ext(name) != "" {
		text = withoutID(text, name)
	}
	if !strings.ContainsAny(text, `/\`) {
		return text
	}
	return token().ReplaceAllStringFunc(human.MaskURLs(text), func(t string) string {
		name := strings.TrimRight(t, ":.")
		if strings.Contains(name, "://") || !filePath().MatchString(name) {
			return t
		}
		return gap + t[len(name):]
	})
}

var (
	token = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[^\s"'()\[\]<>,;=]+`) })
	// filePath matches what begins like a path, or has a directory and ends like a file. It matches
	// neither i/o nor HTTP/1.1.
	filePath = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:(?:~|\.\.?)?/|[A-Za-z]:\\).|[/\\].*(?:\.[A-Za-z]\w*|` + gap + `)$`)
	})
)
