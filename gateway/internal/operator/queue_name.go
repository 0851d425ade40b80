package operator

import "strings"

// NameHint explains that a text which was given as a queue's name is a URL or an ARN. It returns "" for other texts.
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
