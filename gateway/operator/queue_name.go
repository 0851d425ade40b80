package operator

import "strings"

// NameHint returns a hint for a user who has passed a URL or an ARN instead of a queue name. It returns "" for any other text.
func NameHint(text string) string {
	const remedy = "; pass the queue's name, as `sqsgate queues` lists it"
	switch {
	case strings.Contains(text, "://"):
		return "is a URL" + remedy
	case strings.HasPrefix(text, "arn:"), strings.HasPrefix(text, "yrn:"):
		return "is an ARN" + remedy
	}
	return ""
}
