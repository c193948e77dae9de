package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path"
	"slices"
)

// openAPI describes the admin API. TestOpenAPI in package admin checks it against the handler.
type openAPI struct {
	Paths      map[string]map[string]operation
	Components struct{ Schemas map[string]schema }
}

type operation struct {
	Parameters []struct {
		Name, In string
		Required bool
		Schema   schema
	}
	RequestBody body
	Responses   map[string]body
}

type body struct {
	Content map[string]struct{ Schema schema }
}

type schema struct {
	Ref                  string `json:"$ref"`
	Type                 any    // a name or a list of names
	Enum, Required       []string
	Properties           map[string]schema
	AdditionalProperties json.RawMessage // a schema or a boolean
	Items                *schema
	AnyOf, OneOf, AllOf  []schema
}

// addOpenAPI adds routes, parameters and fields.
func (f facts) addOpenAPI(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var doc openAPI
	if err := json.Unmarshal(text, &doc); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	request, response := schemaWalker{f, &doc, true}, schemaWalker{f, &doc, false}
	for route, methods := range doc.Paths {
		for method, op := range methods {
			name := "admin API: " + method + " " + route
			f.add("%s", name)
			for _, p := range op.Parameters {
				request.field(name+" "+p.In+" "+p.Name, p.Schema, p.Required)
			}
			request.body(name+" request", op.RequestBody)
			for status, b := range op.Responses {
				response.body(name+" "+status, b)
			}
		}
	}
	return nil
}

type schemaWalker struct {
	facts
	doc     *openAPI
	request bool
}

func (w schemaWalker) body(at string, b body) {
	for mediaType, content := range b.Content {
		w.walk(at+" "+mediaType+" $", content.Schema)
	}
}

func (w schemaWalker) field(at string, s schema, required bool) {
	if w.request && !required {
		w.add("%s is optional", at)
	} else if !w.request && required {
		w.add("%s is always present", at)
	}
	w.walk(at, s)
}

func (w schemaWalker) walk(at string, s schema) {
	if s.Ref != "" {
		s = w.doc.Components.Schemas[path.Base(s.Ref)]
	}
	switch t := s.Type.(type) {
	case string:
		w.add("%s may be %s", at, t)
	case []any:
		for _, name := range t {
			w.add("%s may be %s", at, name)
		}
	}
	for _, value := range s.Enum {
		w.add("%s may be %q", at, value)
	}
	for name, field := range s.Properties {
		w.field(at+"."+name, field, slices.Contains(s.Required, name))
	}
	if other := (schema{}); json.Unmarshal(s.AdditionalProperties, &other) == nil {
		w.walk(at+".*", other)
	}
	if s.Items != nil {
		w.walk(at+"[]", *s.Items)
	}
	for _, part := range slices.Concat(s.AnyOf, s.OneOf, s.AllOf) {
		w.walk(at, part)
	}
}
