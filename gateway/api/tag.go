package api

import (
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ErrTooManyTags means that a change would raise the number of tags above MaxTags.
var ErrTooManyTags error = Errorf(InvalidParameterValue, "Too many tags added for queue, the maximum is %d.", MaxTags)

// CheckTags validates the tags to be set, given the queue's current tags.
func CheckTags(set, current map[string]string) error {
	n := len(current)
	for _, key := range slices.Sorted(maps.Keys(set)) {
		value := set[key]
		switch {
		case key == "" || utf8.RuneCountInString(key) > MaxTagKeyLength:
			return Errorf(InvalidParameterValue, "Tag keys must be between 1 and %d characters in length.", MaxTagKeyLength)
		case utf8.RuneCountInString(value) > MaxTagValueLength:
			return Errorf(InvalidParameterValue, "Tag values must be between 0 and %d characters in length.", MaxTagValueLength)
		case strings.HasPrefix(strings.ToLower(key), "aws:"):
			return Errorf(InvalidParameterValue, "Tag keys cannot start with aws:, which is reserved.")
		case !tagText(key) || !tagText(value):
			return Errorf(InvalidParameterValue, "Tag keys and values can only include letters, digits, spaces and _ . : / = + - @.")
		}
		if _, ok := current[key]; !ok {
			n++
		}
	}
	if n > MaxTags {
		return ErrTooManyTags
	}
	return nil
}

func tagText(s string) bool {
	for _, r := range s {
		alphanumeric := unicode.IsLetter(r) || unicode.IsDigit(r)
		allowed := alphanumeric || unicode.IsSpace(r) || strings.ContainsRune("_.:/=+-@", r)
		if r == utf8.RuneError || !allowed {
			return false
		}
	}
	return true
}
