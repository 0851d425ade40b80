package config

import (
	"fmt"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
)

// mistypedKeys warns of the access keys in the settings and in the keys file.
func (c Config) mistypedKeys() (all []Warning) {
	for _, text := range c.Auth.Keys.Warnings() {
		all = append(all, Warning{Key: keysPath, Text: text})
	}

	for _, text := range c.Auth.keysFileOrEmpty().Keys().Warnings() {
		all = append(all, Warning{Key: "auth-keys-file", Text: text})
	}
	return all
}

// keysFileOrEmpty reads the keys file for a warning. A missing or invalid file counts as empty.
func (a Auth) keysFileOrEmpty() *KeysFile {
	file, err := OpenKeysFile(a.KeysFile)
	if err != nil {
		return NewKeysFile()
	}
	return file
}

// Warnings describes the names and prefixes that are valid, but match no name. It quotes no secret.
func (k Keys) Warnings() (all []string) {
	for i, key := range k {
		label := k.keyLabel(i)
		all = append(all, key.ruleWarnings(label, key.Queues, api.ValidName, beginsQueueName)...)
		all = append(all, key.ruleWarnings(label, key.Topics, isTopicName, beginsTopicName)...)
	}
	return all
}

// ruleWarnings describes the exact names and the prefixes that match no name. label names the key.
func (k *Key) ruleWarnings(label string, rules []string, isName, beginsName func(string) bool) (all []string) {
	for _, rule := range rules {
		text, exact := api.NameRule(rule).Split()
		isWildcard := rule == "*" && k.Topics != nil
		switch {
		case exact && !isName(text):
			all = append(all, fmt.Sprintf("%s has the exact name %q, which matches no name: %s", label, shownPrefix(text), prefixMistake(text)))
		case !exact && !isWildcard && !beginsName(text):
			all = append(all, fmt.Sprintf("%s has the prefix %q, which matches no name: %s", label, shownPrefix(text), prefixMistake(text)))
		}
	}
	return all
}

func beginsQueueName(prefix string) bool {
	return api.ValidName(prefix) || api.ValidName(prefix+"x")
}

func isTopicName(name string) bool { return sns.ValidName(strings.TrimSuffix(name, ".fifo")) }

func beginsTopicName(prefix string) bool {
	base, _, _ := strings.Cut(prefix, ".")
	return sns.ValidName(base) && strings.HasPrefix(base+".fifo", prefix)
}

// prefixMistake returns the likely reason why no name begins with a prefix.
func prefixMistake(prefix string) string {
	switch {
	case prefix == "*":
		return "* is a wildcard only in a key that lists topics"
	case strings.HasPrefix(prefix, "arn:"), strings.Contains(prefix, "://"):
		return "write only the beginning of the name, without the rest of the ARN or URL"
	case strings.Contains(prefix, "*"):
		return "* may only end a prefix"
	case strings.Contains(prefix, ","):
		return "it is not split at commas"
	}
	return "names consist of ASCII letters, digits, hyphens and underscores, and those of queues can also have . / and @ between them"
}
