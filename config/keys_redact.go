package config

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"sqsgate/internal/human"
)

// A secret can be pasted into the wrong field of an access key, and errors about keys reach both logs. Errors therefore
// quote a value in full only if it looks like what its field expects.

// shortestSecret is the length from which an invalid access key ID is taken for a secret.
const shortestSecret = 6

// keyError returns an error about the key at an index. It adds the key's number if the ID is not shown in full.
func (k Keys) keyError(index int, err error) error {
	id := k[index].AccessKeyID
	if shownKeyID(id) != id {
		err = fmt.Errorf("%w (key %d of the list)", err, index+1)
	}
	return &Error{Key: keysPath, Value: id, Err: err}
}

// keyLabel names the key at an index in a warning. It adds the key's number if the ID is not shown in full.
func (k Keys) keyLabel(index int) string {
	id := k[index].AccessKeyID
	if shown := shownKeyID(id); shown != id {
		return fmt.Sprintf("key %q (key %d of the list)", shown, index+1)
	}
	return fmt.Sprintf("key %q", id)
}

// shownKeyID returns an access key ID for an error. A stray comma or space at its end does not make it suspect.
func shownKeyID(id string) string {
	if len(id) >= shortestSecret && !validKeyID(strings.TrimRight(id, ", \r\n")) {
		return human.Redacted(id)
	}
	return human.KeyID(id)
}

// shownVariable returns the value of secret_env for an error.
func shownVariable(name string) string {
	if matches(`^[${]*([A-Z]{1,16}|[A-Z0-9]*_[A-Z0-9_]*)[},\s]*$`, name) {
		return name
	}
	return human.Redacted(name)
}

// secretFileError returns the error for a secret_file that cannot be read.
func secretFileError(err error, path string) error {
	isBase64 := matches(`^[A-Za-z0-9+/=_-]{16,}\s*$`, path) && matches(`[A-Z]`, path) && matches(`[0-9+=]|[a-z][A-Z]`, path)
	hasExtension := matches(`^[a-z0-9_.-]+\.[a-z]{2,8}$`, path)
	if hasExtension || (strings.Contains(path, "/") && !isBase64) {
		return fmt.Errorf("secret_file: %w", err)
	}

	if withPath, ok := errors.AsType[*fs.PathError](err); ok {
		err = withPath.Err
	}
	return fmt.Errorf("secret_file %q: %w", human.Redacted(path), err)
}

// shownField returns the value of any other field of a key for an error.
func shownField(value string) string {
	if hasRandomText(value) {
		return human.Redacted(value)
	}
	return value
}

// shownPrefix returns a prefix of queue or topic names for a warning. URLs and wildcards are the usual mistakes there.
func shownPrefix(prefix string) string {
	if strings.ContainsAny(prefix, ":*") {
		return prefix
	}
	return shownField(prefix)
}

// hasRandomText reports whether a value contains a long run of letters and digits, as generated secrets do.
func hasRandomText(value string) bool {
	runs := regexp.MustCompile(`[\w+/-]{20,}`).FindAllString(value, -1)
	return slices.ContainsFunc(runs, func(run string) bool {
		return matches(`[A-Za-z]`, run) && matches(`[0-9+/]|[A-Z]{20}`, run)
	})
}
