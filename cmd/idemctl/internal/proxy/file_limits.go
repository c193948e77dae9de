package proxy

import (
	"errors"
	"fmt"

	"go.yaml.in/yaml/v4"
)

// The limits of a configuration file. docs/proxy.md states the main ones.
const (
	maxFile          = 1 << 20 // bytes
	maxName          = 1024    // bytes
	maxEntries       = 2 * maxRoutes
	maxExpandedNodes = 100_000
	maxExpandedBytes = 4 << 20
	maxErrors        = 20
)

// expansion measures a document with its aliases expanded. It runs before anything is decoded, because the
// YAML library compares every pair of names in a mapping and keeps an error for each equal pair.
type expansion struct {
	*parser
	nodes, bytes int
	open         map[*yaml.Node]bool // the ancestors of the current node
}

// withinLimits reports whether the document can be decoded cheaply. If not, it records the reason.
func (p *parser) withinLimits(document *yaml.Node) bool {
	return (&expansion{parser: p, open: make(map[*yaml.Node]bool)}).visit(document)
}

func (e *expansion) visit(n *yaml.Node) bool {
	e.nodes++
	e.bytes += len(n.Value)
	switch {
	case e.nodes > maxExpandedNodes || e.bytes > maxExpandedBytes:
		e.wrong(0, fmt.Errorf("the file exceeds %d names and values or %d MiB with its aliases expanded: use fewer routes or settings",
			maxExpandedNodes, maxExpandedBytes>>20))
		return false
	case e.open[n]:
		e.wrong(0, fmt.Errorf("anchor '%s' value contains itself", n.Anchor))
		return false
	case n.Kind == yaml.AliasNode:
		return e.visit(n.Alias)
	case n.Kind == yaml.MappingNode && !e.checkNames(n):
		return false
	}
	e.open[n] = true
	defer delete(e.open, n)
	for _, child := range n.Content {
		if !e.visit(child) {
			return false
		}
	}
	return true
}

func (p *parser) checkNames(mapping *yaml.Node) bool {
	lines := make(map[string]int)
	for i := 0; i < len(mapping.Content); i += 2 {
		name, line := resolved(mapping.Content[i]).Value, mapping.Content[i].Line
		switch {
		case isOmitted(mapping.Content[i]) && !isOmitted(mapping.Content[i+1]): // decoding would drop the value
			p.wrong(line, errors.New("a value has no name: write NAME: VALUE"))
		case len(name) > maxName:
			p.wrong(line, fmt.Errorf("the name is longer than %d bytes", maxName))
		case lines[name] != 0:
			p.wrong(line, fmt.Errorf("mapping key %q already defined at line %d", name, lines[name]))
		case len(lines) == maxEntries:
			p.wrong(line, fmt.Errorf("more than %d entries in one mapping; at most %d routes are allowed", maxEntries, maxRoutes))
		default:
			lines[name] = line
			continue
		}
		return false
	}
	return true
}

// isOmitted reports whether nothing is written in the place of a node.
func isOmitted(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.Value == "" && n.Style == 0 && n.Anchor == ""
}

// resolved returns the node that an alias refers to, or n itself.
func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}
