package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"
)

// Queue declares a queue that must exist with at least these attributes and tags.
type Queue struct {
	Name       string            `yaml:"name"`
	Attributes map[string]string `yaml:"attributes,omitempty"`
	Tags       map[string]string `yaml:"tags,omitempty"`
}

// Queues are created or updated at startup. They can be set only in the file.
type Queues []Queue

const queuesPath = "queues"

// Decode reads the node that Resolver passes.
func (q *Queues) Decode(ctx *kong.DecodeContext) (err error) {
	*q, err = decodeList(ctx, "queues", decodeQueue)
	return err
}

func decodeQueue(node *yaml.Node) (q Queue, err error) {
	err = eachKey(node, "name, attributes and tags of a queue", func(name, value *yaml.Node) (err error) {
		switch name.Value {
		case "name":
			q.Name, err = text(value)
		case "attributes":
			q.Attributes, err = textMap(value, resourceAttributeText)
		case "tags":
			q.Tags, err = textMap(value, text)
		default:
			return unknownKey(name, "name", "attributes", "tags")
		}
		if err != nil {
			return fmt.Errorf("line %d: queue %q, key %q: %w", name.Line, q.Name, name.Value, err)
		}
		return nil
	})
	if err == nil && q.Name == "" {
		err = fmt.Errorf("line %d: the queue has no name", node.Line)
	}
	return q, err
}

func textMap(n *yaml.Node, of func(*yaml.Node) (string, error)) (map[string]string, error) {
	if n.Tag == "!!null" {
		return nil, nil
	}
	if n.Kind != yaml.MappingNode {
		return nil, errors.New("want a mapping")
	}
	content := mergedContent(n, verbatim)
	m := make(map[string]string, len(content)/2)
	for i := 0; i < len(content); i += 2 {
		key := content[i].Value
		if _, twice := m[key]; twice {
			return nil, fmt.Errorf("%q is given twice", key)
		}
		value, err := of(resolveAlias(content[i+1]))
		if err != nil {
			return nil, fmt.Errorf("%q: %w", key, err)
		}
		m[key] = value
	}
	return m, nil
}

// attributeText returns an attribute as written, or as JSON if it is a policy that is written as
// a mapping.
func attributeText(n *yaml.Node) (string, error) {
	if n.Kind != yaml.MappingNode {
		return text(n)
	}
	// JSON has no dates and only strings as keys, so both stay as written.
	for node := range policyNodes(n) {
		if node.Tag == "!!timestamp" {
			node.Tag = "!!str"
		}
		for i := 0; node.Kind == yaml.MappingNode && i < len(node.Content); i += 2 {
			if key := node.Content[i]; key.Kind == yaml.ScalarNode && key.Tag != "!!merge" {
				key.Tag = "!!str"
			}
		}
	}
	var policy map[string]any
	if err := n.Decode(&policy); err != nil {
		return "", err
	}
	var out strings.Builder
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	err := enc.Encode(policy)
	return strings.TrimSuffix(out.String(), "\n"), err
}

// policyNodes yields root and every node below it once, also if aliases repeat nodes.
func policyNodes(root *yaml.Node) iter.Seq[*yaml.Node] {
	return func(yield func(*yaml.Node) bool) {
		seen := make(map[*yaml.Node]bool)
		for todo := []*yaml.Node{root}; len(todo) > 0; todo = todo[1:] {
			n := resolveAlias(todo[0])
			if seen[n] {
				continue
			}
			seen[n] = true
			if !yield(n) {
				return
			}
			todo = append(todo, n.Content...)
		}
	}
}
