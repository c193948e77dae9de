package htmlreport

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/inspect/chart"
)

// hostile is what a client could have put into a key.
const hostile = "\"'><script>alert(1)</script><img src=x onerror=alert(1)>\x1b[31m\u202e{{.}}</title></style>"

// fill sets every text that a page can have, so that none is left out when one is added.
func fill(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		switch v.Type() {
		case reflect.TypeFor[Text]():
			v.SetString(text)
		case reflect.TypeFor[string](): // of a chart
			v.SetString("x")
		}
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		fill(v.Elem(), text)
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), text)
		}
	case reflect.Slice:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		}
		for i := range v.Len() {
			fill(v.Index(i), text)
		}
	case reflect.Float64:
		v.SetFloat(1)
	case reflect.Func:
		v.Set(reflect.ValueOf(func(float64) string { return "x" }))
	}
}

// element is a tag of a page, with the text right after it.
type element struct {
	name  string
	attrs map[string]string
	text  string
}

// parse reads a page as XML, which it is but for tags that need no end.
func parse(t *testing.T, page []byte) []element {
	t.Helper()
	d := xml.NewDecoder(bytes.NewReader(page))
	d.Strict, d.AutoClose, d.Entity = false, xml.HTMLAutoClose, xml.HTMLEntity
	var elements []element
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return elements
		}
		require.NoError(t, err)
		switch token := token.(type) {
		case xml.StartElement:
			e := element{name: token.Name.Local, attrs: make(map[string]string)}
			for _, a := range token.Attr {
				e.attrs[a.Name.Local] = a.Value
			}
			elements = append(elements, e)
		case xml.CharData:
			if len(elements) > 0 {
				elements[len(elements)-1].text += string(token)
			}
		}
	}
}

func write(t *testing.T, p *Page) []byte {
	t.Helper()
	var b bytes.Buffer
	require.NoError(t, p.Write(&b))
	return b.Bytes()
}

func filled(text string) *Page {
	p := &Page{}
	fill(reflect.ValueOf(p), text)
	for _, section := range p.Sections {
		for i := range section.Ranking.Rows {
			section.Ranking.Rows[i].Link = "" // a report has none
		}
	}
	return p
}

// TestHostileText: what comes from clients is text on the page, and is as visible as on a terminal.
func TestHostileText(t *testing.T) {
	t.Parallel()
	plain, attacked := write(t, filled("x")), write(t, filled(hostile))
	names := func(page []byte) (names []string) {
		for _, e := range parse(t, page) {
			names = append(names, e.name)
		}
		return names
	}
	require.Equal(t, names(plain), names(attacked), "text has made elements")
	require.NotContains(t, string(attacked), "\x1b")
	require.NotContains(t, string(attacked), "\u202e")
	require.Contains(t, string(attacked), `\x1b[31m\u202e`)
}

// TestNothingFromOutside: the page loads nothing, runs nothing, and forbids both.
func TestNothingFromOutside(t *testing.T) {
	t.Parallel()
	elements := parse(t, write(t, filled("x")))
	policy := ""
	for _, e := range elements {
		require.NotContains(t, []string{"script", "link", "img", "iframe", "object", "form", "a", "use", "image"}, e.name)
		for name := range e.attrs {
			require.NotContains(t, []string{"href", "src", "srcset", "action"}, name)
			require.False(t, strings.HasPrefix(name, "on"), name)
		}
		if e.attrs["http-equiv"] == "Content-Security-Policy" {
			policy = e.attrs["content"]
		}
		if e.name == "style" {
			require.Equal(t, strings.TrimSpace(chart.Style+pageCSS), strings.TrimSpace(e.text))
			require.NotRegexp(t, `url\(|@import|//`, e.text)
		}
	}
	require.Equal(t, "default-src 'none'; style-src 'unsafe-inline'", policy)
}

// TestPicturesHaveWords: each picture has a name or is left out of what is read aloud, and each section a heading.
func TestPicturesHaveWords(t *testing.T) {
	t.Parallel()
	ids, pictures := make(map[string]bool), 0
	elements := parse(t, write(t, filled("x")))
	for _, e := range elements {
		ids[e.attrs["id"]] = true
	}
	for _, e := range elements {
		switch e.name {
		case "svg":
			pictures++
			require.True(t, e.attrs["aria-hidden"] == "true" || e.attrs["role"] == "img" && e.attrs["aria-label"] != "", e.attrs)
		case "section":
			require.True(t, ids[e.attrs["aria-labelledby"]], e.attrs)
		}
	}
	require.Equal(t, 2*(2*2+2+2), pictures, "two charts with ticks, two bars and two ranked things in each of two sections")
}

// TestContrast keeps text readable and marks visible, by the limits of WCAG 2.2.
func TestContrast(t *testing.T) {
	t.Parallel()
	themes := func(style, selector string) [][]string {
		found := regexp.MustCompile(`(?s)`+selector+` \{\s+(--.*?)\}`).FindAllStringSubmatch(style, -1)
		require.Len(t, found, 2, "light and dark")
		return found
	}
	page, charts := themes(pageCSS, ":root"), themes(chart.Style, `\.chart`)
	for i := range page {
		light := make(map[string]float64)
		for _, v := range regexp.MustCompile(`--(\w+): #(\w+)`).FindAllStringSubmatch(page[i][1]+charts[i][1], -1) {
			light[v[1]] = max(light[v[1]], luminance(t, v[2]))
		}
		for name, least := range map[string]float64{
			"ink": 7, "muted": 4.5, "warn": 4.5, "alarm": 4.5, "main": 3, "soft": 3, "warn2": 3, "alarm2": 3, "quiet": 3,
		} {
			a, b := light[name]+0.05, light["paper"]+0.05
			require.GreaterOrEqual(t, max(a/b, b/a), least, name)
		}
	}
}

func luminance(t *testing.T, color string) float64 {
	t.Helper()
	if len(color) == 3 {
		color = string([]byte{color[0], color[0], color[1], color[1], color[2], color[2]})
	}
	sum := 0.0
	for i, weight := range []float64{0.2126, 0.7152, 0.0722} {
		n, err := strconv.ParseUint(color[2*i:2*i+2], 16, 8)
		require.NoError(t, err)
		c := float64(n) / 255
		if c <= 0.04045 {
			c /= 12.92
		} else {
			c = math.Pow((c+0.055)/1.055, 2.4)
		}
		sum += weight * c
	}
	return sum
}
