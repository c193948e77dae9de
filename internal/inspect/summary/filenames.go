package summary

import (
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/idembolt/idem/internal/mask"
)

// withoutItem puts gaps where an error names its item: for the id, for the id's file name or its
// masked URL, for what follows the host of any URL, and for any file path. A host remains, because
// two servers fail for different causes.
func withoutItem(text, id string) string {
	text = withoutID(text, id)
	if masked := mask.URLs(id); masked != id {
		text = withoutID(text, masked)
	} else if name := id[strings.LastIndexAny(id, `/\`)+1:]; name != id && path.Ext(name) != "" {
		text = withoutID(text, name)
	}
	if !strings.ContainsAny(text, `/\`) {
		return text
	}
	return token().ReplaceAllStringFunc(mask.URLs(text), func(t string) string {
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
