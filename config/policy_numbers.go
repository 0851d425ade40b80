package config

import (
	"encoding/json"
	"regexp"

	"go.yaml.in/yaml/v3"
)

// resourceAttributeText returns an attribute of a queue or topic as text. In the statements of a policy, it keeps the
// spelling of the numbers that are compared as text. YAML would read the account 000000000000 as 0, and the tag 1.10 as 1.1.
func resourceAttributeText(n *yaml.Node) (string, error) {
	if key, _ := entryOf(n, "Statement"); key == nil {
		return attributeText(n)
	}

	tags := make(map[*yaml.Node]string)
	quantities := nodesBelow(n, regexp.MustCompile(`^(ForAnyValue:|ForAllValues:)?(Numeric|Date)`))
	names := nodesBelow(n, regexp.MustCompile(`^(Principal|NotPrincipal|Sid)$`)) // They cannot be numbers.
	for node := range policyNodes(n) {
		if isNumber(node) && !quantities[node] && (names[node] || !keepsSpelling(node)) {
			tags[node] = node.Tag
			node.Tag = "!!str"
		}
	}
	policy, err := attributeText(n)

	for node, tag := range tags { // Another attribute may use the node as a number, through an alias.
		node.Tag = tag
	}
	return policy, err
}

// nodesBelow returns all nodes in the values of a policy's matching keys.
func nodesBelow(policy *yaml.Node, key *regexp.Regexp) map[*yaml.Node]bool {
	values := new(yaml.Node)
	for n := range policyNodes(policy) {
		for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
			if key.MatchString(n.Content[i].Value) {
				values.Content = append(values.Content, n.Content[i+1])
			}
		}
	}

	below := make(map[*yaml.Node]bool)
	for n := range policyNodes(values) {
		below[n] = true
	}
	return below
}

func isNumber(n *yaml.Node) bool { return n.Tag == "!!int" || n.Tag == "!!float" }

// keepsSpelling reports whether a number appears in JSON as it was written.
func keepsSpelling(n *yaml.Node) bool {
	var number any
	if err := n.Decode(&number); err != nil {
		return false
	}

	converted, err := json.Marshal(number)
	return err == nil && string(converted) == n.Value
}
