package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"

	"go.yaml.in/yaml/v3"

	"sqsgate/internal/human"
	"sqsgate/internal/yamlalias"
)

// maxFileBytes bounds the configuration, the definitions and the keys file, and also what their aliases expand to.
const maxFileBytes = 64 << 20

// parseDocument parses a YAML file with at most one document. The result for a file without a document is a null.
func parseDocument(text []byte) (*yaml.Node, error) {
	doc := new(yaml.Node)
	dec := yaml.NewDecoder(bytes.NewReader(text))
	switch err := dec.Decode(doc); {
	case errors.Is(err, io.EOF):
		return &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Tag: "!!null", Line: 1}}}, nil
	case err != nil:
		return nil, withoutAnchorName(err)
	}

	var second yaml.Node
	switch err := dec.Decode(&second); {
	case err == nil:
		return nil, fmt.Errorf("line %d: more than one YAML document", second.Line)
	case !errors.Is(err, io.EOF):
		return nil, withoutAnchorName(err)
	}
	return doc, yamlalias.Check(doc, maxFileBytes)
}

// withoutAnchorName redacts the only syntax error that quotes the file. YAML reads an unquoted secret that begins with *
// as an alias.
func withoutAnchorName(err error) error {
	match := regexp.MustCompile(`unknown anchor '(.*)'`).FindStringSubmatch(err.Error())
	if match == nil {
		return err
	}
	return fmt.Errorf("yaml: the alias *%s has no anchor; put a text that begins with * in quotes", human.Redacted(match[1]))
}
