package idemhttp

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/input/fields"
)

// FuzzKeySpec checks that a specification drops no name, that its sources read back as themselves, and that a name that is valid
// without operators keeps that reading, on which stored keys depend.
func FuzzKeySpec(f *testing.F) {
	for _, seed := range []string{"id", "format:json,data.id | header:X-Id,query:a?", `$.a["b|c"][0],/a/~1b`, "path:id,body:sha256,host:*", "a||b,?", "format:xml", "a[*]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, list string) {
		names := strings.Split(list, ",")
		spec, err := parseKeySpec(names)
		if err != nil {
			require.Zero(t, spec)
			return
		}
		var kept []string
		if spec.format != "" {
			kept = append(kept, "format:"+string(spec.format))
		}
		literal := spec.literal
		if literal == nil {
			literal = spec.parts
		}
		for i, part := range spec.parts {
			kept = append(kept, part.written)
			require.NotEmpty(t, part.alternatives)
			if whole, err := parseSource(part.written); err == nil {
				require.Equal(t, keyPart{written: part.written, alternatives: []source{whole}}, literal[i])
			}
		}
		require.ElementsMatch(t, names, kept)
		for from := range spec.sources() {
			again, err := parseSource(from.origin + from.name)
			require.NoError(t, err)
			require.Equal(t, from, again)
			for _, path := range from.paths {
				require.NoError(t, fields.CheckPath(path))
			}
		}
	})
}
