package api

import "strings"

const (
	nameText     = "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length"
	fifoNameText = "The name of a FIFO queue can only include alphanumeric characters, hyphens, or underscores, must end with .fifo suffix and be 1 to 80 in length"

	fifoSuffix = ".fifo"
	// maxExtendedName bounds names with a directory or a consumer, in bytes.
	maxExtendedName = 512
)

// IsFIFOName reports whether a queue of this name is always a FIFO queue: its topic's
// name ends in .fifo. If only its consumer's name does, see IsReceiveOnlyName.
func IsFIFOName(name string) bool {
	topic, _ := SplitName(name)
	return strings.HasSuffix(topic, fifoSuffix)
}

// IsReceiveOnlyName reports whether the consumer in a name ends in .fifo, but its topic does not. A new queue of this name
// is a receive-only FIFO queue. A stored one can be a standard queue, which keeps its type, also in an export.
func IsReceiveOnlyName(name string) bool {
	return strings.HasSuffix(name, fifoSuffix) && !IsFIFOName(name)
}

// DefaultsToFIFO reports whether a new queue of this name is a FIFO queue: its topic's name or the consumer that it names
// ends in .fifo.
func DefaultsToFIFO(name string) bool {
	return IsFIFOName(name) || IsReceiveOnlyName(name)
}

// SplitName splits an extended name dir/topic@consumer at its last @. The
// consumer is empty when the name has none.
func SplitName(name string) (topic, consumer string) {
	topic, consumer, _ = strings.CutLast(name, "@")
	return topic, consumer
}

// CheckNewName checks the name of a queue to create. Names with a / or an @ are
// this project's extension; all others follow the rules of AWS. A receive-only
// name passes with either type, because a standard queue may already have it.
func CheckNewName(name string, fifo bool) error {
	if name == "" {
		return Missing("QueueName")
	}
	ok := false
	switch {
	case strings.ContainsAny(name, "/@"):
		_, consumer := SplitName(name)
		fifoByConsumer := fifo && strings.HasSuffix(consumer, fifoSuffix)
		ok = ValidName(name) && (IsFIFOName(name) == fifo || fifoByConsumer)
	case fifo:
		base, suffixed := strings.CutSuffix(name, fifoSuffix)
		ok = suffixed && len(name) <= MaxQueueNameLength && IsIdentifier(base)
	default:
		ok = len(name) <= MaxQueueNameLength && IsIdentifier(name)
	}
	if ok {
		return nil
	}
	if fifo {
		return &Error{Kind: InvalidParameterValue, Message: fifoNameText}
	}
	return &Error{Kind: InvalidParameterValue, Message: nameText}
}

// ValidName reports whether name is a possible queue name: its path segments and its
// consumer contain only letters, digits, '-', '_' and '.'.
func ValidName(name string) bool {
	if len(name) > maxExtendedName {
		return false
	}
	topic, consumer := SplitName(name)
	if len(topic) < len(name) && !validPart(consumer) {
		return false
	}
	for part := range strings.SplitSeq(topic, "/") {
		if !validPart(part) {
			return false
		}
	}
	return true
}

// validPart excludes "." and "..", which a path would resolve.
func validPart(part string) bool {
	resolves := part == "" || part == "." || part == ".."
	if resolves || len(part) > 255 {
		return false
	}
	for i := range len(part) {
		if c := rune(part[i]); c != '.' && !IsIdentifierChar(c) {
			return false
		}
	}
	return true
}

// IsIdentifier reports whether s is one or more of [A-Za-z0-9_-], the alphabet of queue
// names, SNS topic names and batch entry IDs.
func IsIdentifier(s string) bool {
	for i := range len(s) {
		if !IsIdentifierChar(rune(s[i])) {
			return false
		}
	}
	return s != ""
}

// IsIdentifierChar reports whether IsIdentifier accepts a character.
func IsIdentifierChar(c rune) bool {
	lower := c >= 'a' && c <= 'z'
	upper := c >= 'A' && c <= 'Z'
	digit := c >= '0' && c <= '9'
	punctuation := c == '-' || c == '_'
	return lower || upper || digit || punctuation
}
