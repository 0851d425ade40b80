package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"sqsgate/internal/human"
)

// checkSpaces rejects a non-breaking space where YAML needs a space: in the indentation, after a
// list's dash or after a key's colon. YAML would read it as part of a key or value.
func checkSpaces(file string) error {
	for i, line := range strings.Split(file, "\n") {
		content := strings.TrimLeft(line, " \t-")
		if _, value, ok := strings.Cut(content, ":"); ok && !startsWithSpecialSpace(content) && !strings.HasPrefix(content, "#") {
			content = strings.TrimLeft(value, " ")
		}
		if startsWithSpecialSpace(content) {
			return fmt.Errorf("line %d has a non-breaking or other special space (%U), as text copied from a web page often does: replace it with an ordinary space", i+1, []rune(content)[0])
		}
	}
	return nil
}

func startsWithSpecialSpace(s string) bool {
	return strings.IndexFunc(s, human.IsSpecialSpace) == 0
}

// diagnose returns the likely cause of an error in reading a file, or the error itself.
func diagnose(file string, err error) error {
	const convert = ": convert its queues with `sqsgate import FILE > sqsgate.yaml`"
	switch {
	case matches(`(?m)^\s*(include classpath\(|(node-address|rest-sqs|rest-stats|queues-storage|messages-storage)\s*[{.=]|queues\s*=?\s*\{)`, file):
		return errors.New("this is an ElasticMQ configuration (HOCON), not sqsgate's YAML" + convert)
	case matches(`(?m)^\s+(Queues|Topics|QueueAttributeDefaults|AccountId|SqsPort|LogToFile):`, file):
		return errors.New("this is a GoAWS configuration, not sqsgate's" + convert)
	case !strings.HasPrefix(err.Error(), "yaml:"):
		return cmp.Or(checkComments(file), err)
	}
	return cmp.Or(checkTabs(file), checkComments(file), err)
}

// blockScalarHeader matches a line that starts a block scalar. Its group is what precedes the key, if there is one.
var blockScalarHeader = regexp.MustCompile(`^( *(?:- +)*)(?:[^#\s].*: +|- +)(?:[&!]\S+ +)*[|>][-+1-9]*(?:\s+#.*)?\s*$`)

// checkComments finds a line outside block scalars that begins with the comment sign of another language. Such a line
// can still continue a valid text value, so this only explains a failure.
func checkComments(file string) error {
	textIndent := 0 // the least indentation of the current block scalar; 0 outside of one
	for i, line := range strings.Split(file, "\n") {
		content := strings.TrimSpace(line)
		indent := len(line) - len(strings.TrimLeft(line, " "))
		if content == "" || textIndent > 0 && indent >= textIndent {
			continue
		}

		textIndent = 0
		if header := blockScalarHeader.FindStringSubmatch(line); header != nil {
			textIndent = len(header[1]) + 1
		}
		if strings.HasPrefix(content, "//") || strings.HasPrefix(content, "/*") {
			return fmt.Errorf("line %d begins with %s, which is no comment in YAML: use #", i+1, content[:2])
		}
	}
	return nil
}

// checkTabs finds a line that is indented with a tab. YAML allows that inside brackets, so this only explains a failure.
func checkTabs(file string) error {
	for i, line := range strings.Split(file, "\n") {
		if content := strings.TrimSpace(line); content != "" && strings.HasPrefix(strings.TrimLeft(line, " "), "\t") {
			return fmt.Errorf("line %d is indented with a tab, which YAML does not allow: indent with spaces", i+1)
		}
	}
	return nil
}
