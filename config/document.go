package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"sqsgate/internal/human"
	"sqsgate/internal/yamlalias"
)

// maxFileBytes bounds the configuration, the definitions and the keys file, and also what their aliases expand to.
const maxFileBytes = 64 << 20

// parseDocument parses a YAML file with at most one document. The result for a file without a document is a null.
func parseDocument(text []byte) (*yaml.Node, error) {
	if line := invalidLine(text); line > 0 { // The parser would not say where.
		return nil, fmt.Errorf("line %d is not valid UTF-8", line)
	}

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
	if err := checkScalars(doc); err != nil {
		return nil, err
	}
	return doc, yamlalias.Check(doc, maxFileBytes)
}

// invalidLine returns the number of the first line that is not valid UTF-8, or 0.
func invalidLine(text []byte) int {
	return 1 + slices.IndexFunc(bytes.Split(text, []byte("\n")), func(line []byte) bool { return !utf8.Valid(line) })
}

// checkScalars rejects unquoted values that are valid YAML, but silently differ from what they look like. Such a value
// could leave a port without its token, lift a Deny, or make a filter policy drop messages.
func checkScalars(n *yaml.Node) error {
	const quoted = yaml.SingleQuotedStyle | yaml.DoubleQuotedStyle | yaml.LiteralStyle | yaml.FoldedStyle
	if n.Kind == yaml.ScalarNode && n.Style&quoted == 0 {
		if space, found := human.MisplacedSpace(n.Value); found {
			return fmt.Errorf("line %d has the special space %U; replace it with an ordinary one, or put the text in quotes", n.Line, space)
		}
		if hasOwnTag := !strings.HasPrefix(n.ShortTag(), "!!"); n.Value == "" && (n.Anchor != "" || hasOwnTag) {
			return fmt.Errorf("line %d has an anchor or a tag without a value; put a text that begins with & or ! in quotes", n.Line)
		}
	}

	for _, child := range n.Content {
		if err := checkScalars(child); err != nil {
			return err
		}
	}
	return nil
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
