package config

import (
	"fmt"
	"io"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsgate/internal/human"
)

// WriteYAML prints the configuration in the format of the --config file, with secrets masked.
func (c Config) WriteYAML(w io.Writer) error {
	root := &yaml.Node{Kind: yaml.MappingNode}
	groups := make(map[string]*yaml.Node)
	read := make(map[string]bool) // names of secrets that were read from files
	for _, s := range c.settings() {
		if name, ok := strings.CutSuffix(s.name, "-file"); ok && s.value.String() != "" {
			read[name] = true
		}
	}
	for _, s := range c.settings() {
		unset := s.value.Kind() == reflect.Pointer && s.value.IsNil()
		unused := s.name == "data-dir" && c.InMemory
		if s.path == "" || unset || unused {
			continue
		}
		into, key := root, s.path
		if group, rest, ok := strings.Cut(s.path, "."); ok {
			if groups[group] == nil {
				groups[group] = &yaml.Node{Kind: yaml.MappingNode}
				root.Content = append(root.Content, scalar(group), groups[group])
			}
			into, key = groups[group], rest
		}
		value := valueNode(s.value)
		if read[s.name] && !s.fileOnly {
			value = scalar("")
		}
		into.Content = append(into.Content, scalar(key), value)
	}
	enc := yaml.NewEncoder(w)
	enc.SetIndent(2)
	if err := enc.Encode(root); err != nil {
		return fmt.Errorf("writing the configuration: %w", err)
	}
	return enc.Close()
}

func valueNode(v reflect.Value) *yaml.Node {
	switch value := v.Interface().(type) {
	case string:
		n := scalar(value)
		n.Tag = "!!str" // quotes what would read as a number, such as an account
		quoteIfMisread(n)
		return n
	case List, map[int32]string:
		n := encoded(value)
		n.Style = yaml.FlowStyle
		return n
	case Keys:
		return value.yaml()
	case fmt.Stringer: // durations, sizes and secrets, which mask themselves
		return scalar(value.String())
	default:
		return encoded(value)
	}
}

// encoded returns the YAML form of plain data, in block style.
func encoded(value any) *yaml.Node {
	// Encode parses its own output, which fails for some texts in block style. In flow style, it quotes them.
	wrapped := struct {
		Values []any `yaml:"values,flow"`
	}{[]any{value}}

	var root yaml.Node
	if err := root.Encode(wrapped); err != nil {
		panic(fmt.Sprintf("config: %T has no YAML form: %v", value, err))
	}

	n := root.Content[1].Content[0]
	toBlockStyle(n)
	return n
}

// toBlockStyle removes the brackets below n, and the quotes that only flow style needs.
func toBlockStyle(n *yaml.Node) {
	n.Style &^= yaml.FlowStyle | yaml.SingleQuotedStyle
	if strings.Contains(n.Value, "\n") {
		n.Style &^= yaml.DoubleQuotedStyle
	}
	quoteIfMisread(n)

	for _, child := range n.Content {
		toBlockStyle(child)
	}
}

// quoteIfMisread quotes a text that would not be read back as the encoder writes it.
func quoteIfMisread(n *yaml.Node) {
	if human.NeedsQuotes(n.Value) {
		n.Tag = "!!str"
		n.Style = yaml.DoubleQuotedStyle
	}
}

func scalar(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: s}
	if s == "" {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}
