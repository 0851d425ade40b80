package codec

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// NameFault is the reason why SQS rejects the name of a message attribute.
type NameFault int

// The results of [CheckAttributeName].
const (
	NameValid NameFault = iota
	NameEmpty
	NameTooLong
	NameReserved
	NameMisplacedPeriod
	NameInvalidCharacter
)

// CheckAttributeName follows AWS's behavior rather than its documentation: non-ASCII letters are accepted.
func CheckAttributeName(name string) NameFault {
	lower := strings.ToLower(name)
	switch {
	case name == "":
		return NameEmpty
	case utf8.RuneCountInString(name) > maxAttributeName:
		return NameTooLong
	case strings.HasPrefix(lower, "aws.") || strings.HasPrefix(lower, "amazon."):
		return NameReserved
	case strings.HasPrefix(name, ".") || strings.HasSuffix(name, ".") || strings.Contains(name, ".."):
		return NameMisplacedPeriod
	}

	for _, r := range name {
		punctuation := r == '_' || r == '-' || r == '.'
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) && !punctuation {
			return NameInvalidCharacter
		}
	}
	return NameValid
}
