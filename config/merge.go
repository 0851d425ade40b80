package config

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// mergedContent returns the keys and values of a mapping in turn, with its merge keys (<<) replaced by the
// entries that they refer to. The mapping's own entries override merged ones, and an earlier merged mapping
// overrides a later one. Two keys are the same if normalize gives the same text.
//
// The YAML library merges only while it decodes into Go values, which have no line numbers.
func mergedContent(mapping *yaml.Node, normalize func(string) string) []*yaml.Node {
	var content []*yaml.Node
	definedIn := make(map[string]*yaml.Node)
	visited := make(map[*yaml.Node]bool) // Aliases can repeat a mapping.

	var add func(*yaml.Node)
	add = func(n *yaml.Node) {
		if visited[n] {
			return
		}
		visited[n] = true

		var merged []*yaml.Node
		for i := 0; i+1 < len(n.Content); i += 2 {
			key, value := n.Content[i], n.Content[i+1]
			if sources, ok := mergeSources(key, value); ok {
				merged = append(merged, sources...)
				continue
			}
			// A key that one mapping has twice is kept twice, so that the caller can reject it.
			name := normalize(key.Value)
			if definedIn[name] == nil || definedIn[name] == n {
				definedIn[name] = n
				content = append(content, key, value)
			}
		}

		for _, source := range merged {
			add(resolveAlias(source))
		}
	}

	add(mapping)
	return content
}

// verbatim is the normalization of keys that have only one spelling.
func verbatim(key string) string { return key }

// mergeSources returns the mappings that an entry merges. It returns false for an ordinary entry, such as
// a tag that is named <<.
func mergeSources(key, value *yaml.Node) ([]*yaml.Node, bool) {
	if key.Tag != "!!merge" {
		return nil, false
	}
	sources := []*yaml.Node{value}
	if list := resolveAlias(value); list.Kind == yaml.SequenceNode {
		sources = list.Content
	}
	isOther := func(n *yaml.Node) bool { return resolveAlias(n).Kind != yaml.MappingNode }
	return sources, !slices.ContainsFunc(sources, isOther)
}
