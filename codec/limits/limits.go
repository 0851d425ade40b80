package limits

import "fmt"

const (
	// MaxMessageBytes limits the body together with the names, data types and values of the attributes.
	MaxMessageBytes = 1 << 20
	// MaxIDLength limits a group ID and a deduplication ID.
	MaxIDLength = 128
	// MaxAttributeNameLength also limits an attribute's data type.
	MaxAttributeNameLength = 256
)

const (
	// CharactersText is the error text for a character that SQS does not allow.
	CharactersText = "Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF"
	// IDText is the error text for an invalid ID. It follows the parameter's name.
	IDText = "can only include alphanumeric and punctuation characters. 1 to 128 in length."
)

// fault is an error whose text is a whole sentence of SQS.
type fault string

func (f fault) Error() string { return string(f) }

func faultf(format string, args ...any) error { return fault(fmt.Sprintf(format, args...)) }

// ValidID reports whether id consists of 1-128 ASCII letters, digits and punctuation characters.
func ValidID(id string) bool {
	if id == "" || len(id) > MaxIDLength {
		return false
	}
	for i := range len(id) {
		if id[i] <= ' ' || id[i] > '~' {
			return false
		}
	}
	return true
}
