package repo_test

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// translations are the pages that exist in Chinese, by their English originals.
var translations = map[string]string{
	"README.md":          "README.zh-CN.md",
	"docs/quickstart.md": "docs/zh/quickstart.md",
	"docs/tool.md":       "docs/zh/tool.md",
	"docs/service.md":    "docs/zh/service.md",
	"docs/library.md":    "docs/zh/library.md",
	"docs/jobs.md":       "docs/zh/jobs.md",
	"docs/recipes.md":    "docs/zh/recipes.md",
	"docs/inspecting.md": "docs/zh/inspecting.md",
	"docs/concepts.md":   "docs/zh/concepts.md",
	"docs/recovery.md":   "docs/zh/recovery.md",
	"docs/choosing.md":   "docs/zh/choosing.md",
	"docs/http.md":       "docs/zh/http.md",
}

// page is what has to correspond between the languages, or to exist.
type page struct {
	code     []string // blocks of code, with what they are fenced by
	levels   []string // of the headings: "#", "##"
	headings []string // their texts
	links    []string // targets outside of code, but for other sites
}

var (
	headingLine = regexp.MustCompile(`^(#+) +(.+)`)
	linkTarget  = regexp.MustCompile(`\]\(([^)\s]+)\)`)
)

func readPage(t *testing.T, file string) page {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	var p page
	inCode := false
	for line := range strings.Lines(string(text)) {
		fence := strings.HasPrefix(line, "```")
		switch heading := headingLine.FindStringSubmatch(line); {
		case inCode:
			p.code[len(p.code)-1] += line
		case fence:
			p.code = append(p.code, line)
		case heading != nil:
			p.levels, p.headings = append(p.levels, heading[1]), append(p.headings, heading[2])
		default:
			for _, link := range linkTarget.FindAllStringSubmatch(line, -1) {
				if !strings.Contains(link[1], "://") {
					p.links = append(p.links, link[1])
				}
			}
		}
		inCode = inCode != fence
	}
	return p
}

// TestTranslations holds the Chinese pages to the English ones: the same blocks of code, comments included, a heading for
// each heading, and a link to each file that the original links to, so that nothing new is left out.
func TestTranslations(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	t.Parallel()
	for original, translation := range translations {
		t.Run(original, func(t *testing.T) {
			t.Parallel()
			want, got := readPage(t, original), readPage(t, translation)
			require.NotEmpty(t, want.levels, original)
			require.Equal(t, want.levels, got.levels, "headings of %s: %q\nheadings of %s: %q", original, want.headings, translation, got.headings)
			for i, block := range want.code {
				require.Greater(t, len(got.code), i, "%s lacks a block of %s:\n%s", translation, original, block)
				require.Equal(t, block, got.code[i], "copy this block from %s to %s", original, translation)
			}
			require.Len(t, got.code, len(want.code), "%s has more blocks than %s", translation, original)
			linked := targets(translation, got)
			for _, target := range targets(original, want) {
				require.Contains(t, linked, target, "%s says something of %s: add it to %s in Chinese", original, target, translation)
			}
		})
	}
}

// targets returns the files that a page links to, from the root and by their English names.
func targets(file string, p page) []string {
	var files []string
	english := strings.NewReplacer("docs/zh/", "docs/", "README.zh-CN.md", "README.md")
	for _, link := range p.links {
		if link, _, _ = strings.Cut(link, "#"); link != "" {
			files = append(files, english.Replace(path.Join(path.Dir(file), link)))
		}
	}
	return files
}

// TestLinks follows the relative links of the documentation, to headings too.
func TestLinks(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	t.Parallel()
	var paths []string
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/zh/*.md", "docs/adr/*.md", "docs/coming-from/*.md", "docs/prometheus/*.md",
		"*/README.md", "clients/*/README.md", "examples/*/README.md"} {
		found, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, found, pattern)
		paths = append(paths, found...)
	}
	for _, from := range paths {
		t.Run(from, func(t *testing.T) {
			t.Parallel()
			for _, link := range readPage(t, from).links {
				file, heading, toHeading := strings.Cut(link, "#")
				target := from
				if file != "" {
					target = filepath.Join(filepath.Dir(from), file)
				}
				_, err := os.Stat(target)
				require.NoError(t, err, "%s links to %s", from, link)
				if toHeading {
					var anchors []string
					for _, h := range readPage(t, target).headings {
						anchors = append(anchors, anchor(h))
					}
					require.Contains(t, anchors, heading, "%s links to %s", from, link)
				}
			}
		})
	}
}

// anchor returns what GitHub makes of a heading for links to it.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}
