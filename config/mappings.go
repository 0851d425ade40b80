package config

import (
	"errors"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"sqsgate/internal/human"
)

// errFileOnly rejects a list of mappings that was given as a flag or a variable.
var errFileOnly = errors.New("can be set only in the --config file")

// decodeList reads the list of a setting that Resolver passes as a node.
func decodeList[T any](ctx *kong.DecodeContext, what string, decode func(*yaml.Node) (T, error)) ([]T, error) {
	node, ok := ctx.Scan.Pop().Value.(*yaml.Node)
	if !ok {
		return nil, errFileOnly
	}
	return decodeItems(node, what, decode)
}

// decodeItems reads a list, or nothing from an empty value.
func decodeItems[T any](node *yaml.Node, what string, decode func(*yaml.Node) (T, error)) ([]T, error) {
	switch {
	case node.Tag == "!!null":
		return nil, nil
	case node.Kind != yaml.SequenceNode:
		return nil, fmt.Errorf("line %d: want a list of %s", node.Line, what)
	}
	var list []T
	for _, item := range node.Content {
		one, err := decode(resolveAlias(item))
		if err != nil {
			return nil, err
		}
		list = append(list, one)
	}
	return list, nil
}

// eachKey calls set for each key of a mapping; a key that is given twice is an
// error. want says what the mapping holds.
func eachKey(node *yaml.Node, want string, set func(name, value *yaml.Node) error) error {
	if node.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: want %s", node.Line, want)
	}
	seen := make(map[string]bool)
	content := mergedContent(node, flagName)
	for i := 0; i < len(content); i += 2 {
		name, value := new(*content[i]), resolveAlias(content[i+1])
		name.Value = strings.ReplaceAll(name.Value, "-", "_")
		if seen[name.Value] {
			return fmt.Errorf("line %d: key %q is given twice", name.Line, name.Value)
		}
		seen[name.Value] = true
		if err := set(name, value); err != nil {
			return err
		}
	}
	return nil
}

// unknownKey returns the error for a key that a mapping does not allow. It suggests a similar one of the valid keys.
func unknownKey(name *yaml.Node, valid ...string) error {
	// Without an ordinary space after the colon, the value is part of the key, and it may be a secret.
	if key, _, hasValue := strings.Cut(name.Value, ":"); hasValue {
		return fmt.Errorf("line %d: unknown key %q: want a space after the colon", name.Line, key+":...")
	}
	if meant := human.Closest(name.Value, valid); meant != "" {
		return fmt.Errorf("line %d: unknown key %q (did you mean %q?)", name.Line, name.Value, meant)
	}
	return fmt.Errorf("line %d: unknown key %q", name.Line, name.Value)
}

// unknownSetting is like unknownKey, but also recognizes a valid key whose words were written as nested keys.
func unknownSetting(name, value *yaml.Node, valid []string) error {
	if value.Kind != yaml.MappingNode {
		return unknownKey(name, valid...)
	}

	for _, path := range valid {
		rest, begins := strings.CutPrefix(flagName(path), flagName(name.Value)+"-")
		if !begins {
			continue
		}
		if nested, _ := entryOf(value, rest); nested != nil {
			return fmt.Errorf("line %d: unknown key %q (did you mean the single key %q?)", name.Line, name.Value, path)
		}
	}
	return unknownKey(name, valid...)
}
