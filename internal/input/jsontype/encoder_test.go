package jsontype

import (
	"reflect"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// Fingerprints depend on these answers. .ci/full also runs this with GOEXPERIMENT=nojsonv2.
func TestTagOfAgreesWithEncoder(t *testing.T) {
	t.Parallel()
	names := []string{"", "id", "order_ID2", "Inner", "omitempty", "inline", "é", "'id'", "'a,b'"}
	for c := range rune(128) {
		names = append(names, string(c), string(c)+"a", "a"+string(c))
	}
	options := []string{
		"", ",", ",omitempty", ",omitzero", ",omitempty,omitzero", ",omitempty,inline", ",omitEmpty",
		",string", ",inline", ",unknown", ",format:hex",
	}
	samples := []reflect.StructTag{"", `yaml:"other"`, `yaml:"other" json:"id"`, `json:id`, `json:"a" json:"b"`}
	for _, name := range names {
		for _, option := range options {
			samples = append(samples, reflect.StructTag("json:"+strconv.Quote(name+option)))
		}
	}
	for _, tag := range samples {
		require.Equal(t, tryTag(tag), TagOf(reflect.StructField{Tag: tag}), "%s", tag)
	}
}

func TestPlainTagsNeedNoTrial(t *testing.T) {
	t.Parallel()
	for _, tag := range []reflect.StructTag{"", `json:"order_ID2"`, `json:"id,omitempty"`, `json:",omitzero"`} {
		TagOf(reflect.StructField{Tag: tag})
		_, tried := tags.Load(tag)
		require.False(t, tried, "%s", tag)
	}
}
