package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestKeysInAnotherSyntaxAreReported(t *testing.T) {
	t.Parallel()
	warnings := func(key string) []string {
		return parseValid(t, fmt.Sprintf("routes: {/a: {key-fields: %q}}", key)).Warnings()
	}
	for _, key := range []string{"events[].id", "events[-1].id", "id || x", "id||x", "body:md5", "{{id}}", "id type", "Header:X-Id", "format:yaml"} {
		assert.Contains(t, fmt.Sprint(warnings(key)), "exactly that name", key)
	}
	for _, key := range []string{"a[],format:form", "query:a[]", `["id type"]`, "a | b?", "soap:Body.id", "a-1.b", "body:sha256", "id,format:json"} {
		assert.Empty(t, warnings(key), key)
	}
}

func TestUncomparedOptionalPartIsReported(t *testing.T) {
	t.Parallel()
	c := parseValid(t, `routes: {/a: {key-fields: [id, "staus?"], compare-fields: none}}`)
	require.Contains(t, fmt.Sprint(c.Warnings()), "optional part staus?")
}

func TestUnquotedKeyFieldsGetAHint(t *testing.T) {
	t.Parallel()
	for _, list := range []string{"[id, format: json]", "[events[0].id]"} {
		_, err := Parse("f", strings.NewReader("routes:\n  /a:\n    key-fields: "+list))
		require.ErrorContains(t, err, "quote", list)
	}
}

func TestOptionalKeyFieldNeedsNoQuotes(t *testing.T) {
	t.Parallel()
	c := parseValid(t, "routes:\n  /a:\n    key-fields: [id, staus?]\n    compare-fields: none")
	require.Contains(t, fmt.Sprint(c.Warnings()), "optional part staus?")
}
