package config

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/internal/human"
)

// Source returns where an invalid setting was read: a variable, or a file and line. For a queue, a topic or
// an access key, the line is that of the attribute that the error names, or else that of its name. It returns
// "" for a flag or a default. If the attribute is not a plain number of seconds or bytes, the result says so.
func (r *Resolver) Source(e *Error) string {
	name := strings.ReplaceAll(e.Key, ".", "-")
	setting := r.values[name]
	list, ok := setting.value.(*yaml.Node)
	if !ok {
		return r.sources[name]
	}
	key, valid := blame(list, e)
	if key == nil {
		return setting.place(setting.line)
	}

	// A block of text ends with a line break.
	value := strings.TrimRight(valueOf(list, key), "\n")
	if unit := unitOf(key.Value); unit != "" && slices.Contains(valid, key.Value) && !matches(`^[-+]?\d+$`, value) {
		return setting.placeOf(key) + ", whose value must be a whole number of " + unit + ", without a unit"
	}
	return setting.placeOf(key)
}

// unitOf returns the unit of an attribute that is a duration or a size, or "". Unlike a setting, an attribute is
// written without its unit, as in the SQS API.
func unitOf(attribute string) string {
	switch attribute {
	case api.AttrVisibilityTimeout, api.AttrDelaySeconds, api.AttrRetention, api.AttrWait, api.AttrKmsReuse, api.AttrTopicRetention:
		return "seconds"
	case api.AttrMaximumMessageSize, api.AttrPartitionWriteSpeedBytes:
		return "bytes"
	}
	return ""
}

// valueOf returns the text of the value that belongs to a key below root.
func valueOf(root, key *yaml.Node) string {
	for n := range policyNodes(root) {
		if i := slices.Index(n.Content, key); i >= 0 {
			return resolveAlias(n.Content[i+1]).Value
		}
	}
	return ""
}

// Suggestion returns the attribute that was probably meant if e is about a mistyped one, and otherwise "".
func (r *Resolver) Suggestion(e *Error) string {
	list, ok := r.values[e.Key].value.(*yaml.Node)
	if !ok {
		return ""
	}
	key, valid := blame(list, e)
	if key == nil || slices.Contains(valid, key.Value) {
		return ""
	}
	return human.Closest(key.Value, valid)
}

func (v fileValue) place(line int) string { return fmt.Sprintf("%s line %d", v.file, line) }

// placeOf returns the file and line of a key in a list of declarations.
func (v fileValue) placeOf(key *yaml.Node) string {
	if v.merged != nil {
		saved, _ := v.merged.value.(*yaml.Node)
		if slices.Contains(slices.Collect(policyNodes(saved)), key) {
			return v.merged.place(key.Line)
		}
	}
	return v.place(key.Line)
}

// blame returns the key in a list of declarations that e is about, or nil. If it is the key of an attribute,
// valid lists the attributes to suggest. The errors are those that clients get, so only their text names the attribute.
func blame(list *yaml.Node, e *Error) (key *yaml.Node, valid []string) {
	var item *yaml.Node
	for _, candidate := range list.Content {
		for _, field := range []string{"name", "access-key-id"} {
			if k, v := entryOf(candidate, field); k != nil && v.Value == e.Value {
				item, key = candidate, k
			}
		}
	}
	if item == nil || e.Err == nil {
		return key, nil
	}
	reason := e.Err.Error()
	valid = api.QueueAttributeNames()
	if e.Key == topicsPath {
		valid = sns.TopicAttributeNames()
	}
	_, subscriptions := entryOf(item, "subscriptions")
	for _, candidate := range subscriptions.Content {
		k, queue := entryOf(candidate, "queue")
		if rest, ok := strings.CutPrefix(e.Err.Error(), fmt.Sprintf("subscription of queue %q:", queue.Value)); ok {
			item, key = candidate, k
			reason = rest
			valid = sns.SubscriptionAttributeNames()
		}
	}
	_, attributes := entryOf(item, "attributes")
	if attribute := firstNamed(attributes, reason); attribute != nil {
		return attribute, valid
	}
	return key, nil
}

// firstNamed returns the key of a mapping that a text names first, or nil. A key may consist of several words.
func firstNamed(mapping *yaml.Node, text string) *yaml.Node {
	words := wordsOf(text)
	content := mergedContent(mapping, verbatim)
	for start := range words {
		for i := 0; i < len(content); i += 2 {
			name := wordsOf(content[i].Value)
			end := min(start+len(name), len(words))
			if len(name) > 0 && slices.Equal(words[start:end], name) {
				return content[i]
			}
		}
	}
	return nil
}

// wordsOf returns the words of a text without the punctuation that follows them.
func wordsOf(text string) []string {
	words := strings.Fields(text)
	for i := range words {
		words[i] = strings.TrimRight(words[i], ".:,")
	}
	return words
}

// entryOf returns a key of a mapping and its value. If there is no such key, it returns nil and an empty node.
func entryOf(mapping *yaml.Node, name string) (key, value *yaml.Node) {
	content := mergedContent(resolveAlias(mapping), flagName)
	for i := 0; i+1 < len(content); i += 2 {
		if flagName(content[i].Value) == name {
			return content[i], resolveAlias(content[i+1])
		}
	}
	return nil, new(yaml.Node)
}
