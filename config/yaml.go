package config

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"sqsgate/internal/human"
)

// WriteYAML prints a resolved configuration in the format of the --config file, with secrets masked. given is the
// configuration before it was resolved. The settings that have their default there become comments, so that a saved file
// pins no default.
func (c Config) WriteYAML(w io.Writer, given Config) error {
	chosen, err := given.chosen()
	if err != nil {
		return err
	}

	set := &yaml.Node{Kind: yaml.MappingNode}
	defaults := &yaml.Node{Kind: yaml.MappingNode}
	for _, s := range c.settings() {
		unset := s.value.Kind() == reflect.Pointer && s.value.IsNil()
		unused := s.name == "data-dir" && c.InMemory
		if s.path == "" || unset || unused {
			continue
		}

		value := valueNode(s.value)
		if chosen[s.name+"-file"] && !s.fileOnly { // The secret was read from that file.
			value = scalar("")
		}
		if chosen[s.name] {
			addNested(set, s.path, value)
		} else { // With its whole path, a line is valid without its neighbors.
			defaults.Content = append(defaults.Content, scalar(s.path), value)
		}
	}

	if err := writeMapping(w, "", set); err != nil {
		return err
	}
	if _, err := io.WriteString(w, "# The other settings have their defaults:\n"); err != nil {
		return err
	}
	return writeMapping(w, "# ", defaults)
}

// chosen returns the names of the settings that differ from their defaults. c must not be resolved.
func (c Config) chosen() (map[string]bool, error) {
	var defaults Config
	if err := kong.ApplyDefaults(&defaults, Forms()...); err != nil {
		return nil, fmt.Errorf("reading the defaults: %w", err)
	}

	names := make(map[string]bool)
	fallbacks := defaults.settings()
	for i, s := range c.settings() {
		isCollection := s.value.Kind() == reflect.Slice || s.value.Kind() == reflect.Map
		isEmpty := isCollection && s.value.Len() == 0
		names[s.name] = !isEmpty && !reflect.DeepEqual(s.value.Interface(), fallbacks[i].value.Interface())
	}
	return names, nil
}

// addNested adds a setting to a mapping, below its group if its path has one.
func addNested(root *yaml.Node, path string, value *yaml.Node) {
	group, rest, nested := strings.Cut(path, ".")
	if !nested {
		root.Content = append(root.Content, scalar(path), value)
		return
	}

	key, members := entryOf(root, flagName(group))
	if key == nil {
		members.Kind = yaml.MappingNode
		root.Content = append(root.Content, scalar(group), members)
	}
	members.Content = append(members.Content, scalar(rest), value)
}

// writeMapping prints a mapping with a prefix on each line. It prints nothing for an empty one.
func writeMapping(w io.Writer, prefix string, mapping *yaml.Node) error {
	if len(mapping.Content) == 0 {
		return nil
	}

	var text strings.Builder
	enc := yaml.NewEncoder(&text)
	enc.SetIndent(2)
	if err := errors.Join(enc.Encode(mapping), enc.Close()); err != nil {
		return fmt.Errorf("writing the configuration: %w", err)
	}
	for line := range strings.Lines(text.String()) {
		if _, err := io.WriteString(w, prefix+line); err != nil {
			return err
		}
	}
	return nil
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
