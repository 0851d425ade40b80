package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"sqsgate/internal/textfile"
)

// endMarker is YAML's end of a document. A keys file must end with it, because most prefixes of a
// YAML file are valid, and a key that is cut off before its restrictions may do everything.
const endMarker = "..."

// KeysFile is the parsed file of --auth-keys-file. Edits keep its comments. Its errors never contain
// a secret.
type KeysFile struct {
	keys Keys
	doc  *yaml.Node
	list *yaml.Node // the sequence in doc, with one item for each of keys
}

// NewKeysFile returns a file without keys.
func NewKeysFile() *KeysFile {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	return &KeysFile{list: list, doc: &yaml.Node{
		Kind: yaml.MappingNode, Content: []*yaml.Node{scalar("keys"), list},
		HeadComment: `Access keys of sqsgate. The last line must be "...", which marks the file as complete.`,
	}}
}

// ReadKeysFile returns the text of a keys file. It rejects a pipe, which can block and be read only once.
func ReadKeysFile(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	return textfile.Read(path, maxFileBytes)
}

// OpenKeysFile reads and parses a keys file.
func OpenKeysFile(path string) (*KeysFile, error) {
	raw, err := ReadKeysFile(path)
	if err != nil {
		return nil, err
	}
	return ParseKeysFile(raw)
}

// ParseKeysFile parses and validates a keys file: a mapping with the list "keys", either as JSON or
// as YAML that ends with the line "...".
func ParseKeysFile(raw []byte) (*KeysFile, error) {
	f, err := parseKeyList(raw)
	if err != nil {
		return nil, err
	}

	if f.keys, err = decodeItems(f.list, "keys", decodeKey); err != nil {
		return nil, err
	}
	if err := f.keys.validate(); err != nil {
		return nil, withoutSetting(err)
	}
	return f, nil
}

// OpenKeysFileToRemove reads a keys file whose keys may be invalid. The result supports only Remove, and Encode, which
// validates the remaining keys.
func OpenKeysFileToRemove(path string) (*KeysFile, error) {
	raw, err := ReadKeysFile(path)
	if err != nil {
		return nil, err
	}
	return parseKeyList(raw)
}

// parseKeyList parses a keys file, but does not decode the items of its list.
func parseKeyList(raw []byte) (*KeysFile, error) {
	if json.Valid(raw) {
		raw = yamlOfJSON(raw)
	} else if !bytes.HasSuffix(bytes.TrimRight(raw, " \t\r\n"), []byte("\n"+endMarker)) {
		return nil, incompleteError(raw)
	}

	doc, err := parseDocument(raw)
	if err != nil {
		return nil, err
	}

	f := &KeysFile{doc: doc}
	err = eachKey(f.doc.Content[0], "a mapping with the list keys", func(name, value *yaml.Node) error {
		if name.Value != "keys" {
			return unknownField(name, "keys")
		}
		f.list = value
		return nil
	})
	if err != nil {
		return nil, err
	}
	if f.list == nil || f.list.Kind != yaml.SequenceNode {
		return nil, errors.New(`want a list of keys; a file without keys has "keys: []"`)
	}
	return f, nil
}

// incompleteError returns the error for a file that is not JSON, and does not end with endMarker. It has only the line
// of the JSON parser's error, whose text quotes the file.
func incompleteError(raw []byte) error {
	if !bytes.Contains(raw, []byte(`"keys"`)) && !bytes.HasPrefix(bytes.TrimSpace(raw), []byte("{")) {
		return fmt.Errorf("the file is incomplete or not a keys file: as YAML, its last line must be %q", endMarker)
	}

	line := 1
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(raw, new(any))); ok {
		line += bytes.Count(raw[:max(syntax.Offset-1, 0)], []byte("\n"))
	}
	return fmt.Errorf("the file is incomplete or not a keys file: as YAML, its last line must be %q, and as JSON, it has a syntax error in line %d", endMarker, line)
}

// yamlOfJSON replaces the escape \/, which some JSON encoders write and the YAML parser rejects.
func yamlOfJSON(raw []byte) []byte {
	return regexp.MustCompile(`\\.`).ReplaceAllFunc(raw, func(escape []byte) []byte {
		if escape[1] == '/' {
			return escape[1:]
		}
		return escape
	})
}

// withoutSetting turns an error about auth.keys into one that names only the key.
func withoutSetting(err error) error {
	if bad, ok := errors.AsType[*Error](err); ok {
		return fmt.Errorf("key %q: %w", shownKeyID(bad.Value), bad.Err)
	}
	return err
}

// Keys returns the keys as the file has them, without reading secret_file and secret_env.
func (f *KeysFile) Keys() Keys { return slices.Clone(f.keys) }

// Resolved returns the keys with all their secrets.
func (f *KeysFile) Resolved() (Keys, error) {
	a, err := Auth{Mode: AuthSigV4, Keys: f.keys}.resolved()
	return a.Keys, withoutSetting(err)
}

// Add validates a key and appends it.
func (f *KeysFile) Add(key Key) error {
	key.Actions = withoutSQSPrefix(key.Actions)
	keys := append(f.Keys(), key)
	if err := keys.validate(); err != nil {
		return withoutSetting(err)
	}
	item := key.yaml(string(key.Secret))
	item.Content[1].LineComment = "" // it would be wrong after an edit
	f.keys = keys
	f.list.Content = append(f.list.Content, item)
	f.list.Style = 0
	return nil
}

// Remove removes every key with an ID and reports whether the file had one.
func (f *KeysFile) Remove(accessKeyID string) bool {
	hasID := func(item *yaml.Node) bool { return keyIDOf(item) == accessKeyID }
	if !slices.ContainsFunc(f.list.Content, hasID) {
		return false
	}
	f.keys = slices.DeleteFunc(f.keys, func(k Key) bool { return k.AccessKeyID == accessKeyID })
	f.list.Content = slices.DeleteFunc(f.list.Content, hasID)
	expandAliases(f.list) // their anchors may have been in the removed key
	return true
}

// keyIDOf returns the access key ID of a list item that may be invalid, or "" if it has none.
func keyIDOf(item *yaml.Node) string {
	_, value := entryOf(item, "access-key-id")
	id, _ := text(value) // A value that is not a text is no ID.
	return id
}

// expandAliases replaces the aliases and merge keys below n with what they refer to. It removes the anchors, because
// the file would have one for each copy.
func expandAliases(n *yaml.Node) {
	n.Anchor = ""
	if n.Kind == yaml.MappingNode {
		n.Content = mergedContent(n, flagName)
	}
	for i, child := range n.Content {
		if child.Kind == yaml.AliasNode {
			n.Content[i] = copyOfAnchor(child)
		}
		expandAliases(n.Content[i])
	}
}

// copyOfAnchor returns the node that an alias refers to, with the alias's comments.
func copyOfAnchor(alias *yaml.Node) *yaml.Node {
	n := *alias.Alias
	n.HeadComment = alias.HeadComment
	n.LineComment = alias.LineComment
	n.FootComment = alias.FootComment

	if n.LineComment != "" {
		n.Style |= yaml.FlowStyle // The encoder would move the comment of a block to the next key.
	}
	return &n
}

// Encode returns the file as YAML, including its secrets.
func (f *KeysFile) Encode() ([]byte, error) {
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	if err := errors.Join(enc.Encode(f.doc), enc.Close()); err != nil {
		return nil, fmt.Errorf("encoding the keys: %w", err)
	}
	b.WriteString(endMarker + "\n")
	if _, err := ParseKeysFile(b.Bytes()); err != nil {
		return nil, fmt.Errorf("the edited file would be invalid: %w", err)
	}
	return b.Bytes(), nil
}
