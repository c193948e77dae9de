package idemhttp_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/input/canonjson"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/protocol"
)

// FuzzPayload checks that the key is the id that a Go service reads, and that reading it does not affect comparison.
func FuzzPayload(f *testing.F) {
	for _, seed := range []string{
		`{"id": 1e3 , "a":[{"b":"\ud800"},[null]]}`, `{"id":"x","a.b":true}`, "id=%B2&a.b=1", `<x a="1"><id><![CDATA[1]]></id><a><b/></a></x>`,
		"--b\r\nContent-Disposition: form-data; name=id; filename=f\r\n\r\na\r\n--b--",
	} {
		f.Add([]byte(seed), "a.b")
	}
	f.Fuzz(func(t *testing.T, data []byte, path string) {
		doc, err := protocol.ParseBody(data, "b")
		if err != nil || len(data) > fields.MaxFields {
			return
		}
		ignore := fields.Choice{Ignore: []string{path}}
		before, err := ignore.Select(doc)
		require.NoError(t, err)
		_, err = fields.Choice{Limited: true, Only: []string{path}}.Select(doc)
		require.NoError(t, err)
		_, _ = doc.Text(path)

		var event struct{ ID any }
		d := json.NewDecoder(bytes.NewReader(data))
		d.UseNumber()
		if id, err := doc.Text("id"); err == nil && d.Decode(&event) == nil && event.ID != nil {
			require.Equal(t, fmt.Sprint(event.ID), id)
		}
		after, err := ignore.Select(doc)
		require.NoError(t, err)
		require.Equal(t, canonjson.Pack(before), canonjson.Pack(after))
	})
}

// The encoding is part of stored fingerprints.
func TestChosenFieldsEncoding(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`{"a":1.0,"b":2}`: "\x00\x00\x00\x04\x00\x00\x00\x01json1",
		"a=1&b=2":         "\x00\x00\x00\x06\x00\x00\x00\x15fields\x00\x00\x00\x00\x00\x00\x00\x0d\x00\x00\x00\x04\x00\x00\x00\x01text1",
	} {
		doc, err := protocol.ParseBody([]byte(body), "")
		require.NoError(t, err)
		got, err := fields.Choice{Ignore: []string{"b"}}.Select(doc)
		require.NoError(t, err)
		require.Equal(t, []canonjson.Member{{Name: "a", Value: []byte(want)}}, got)
	}
}
