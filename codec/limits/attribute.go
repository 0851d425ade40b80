package limits

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"sqsgate/codec"
)

// CheckAttributeCount checks the number of a message's attributes.
func CheckAttributeCount(count int) error {
	if count > codec.MaxSentAttributes {
		return faultf("Number of message attributes [%d] exceeds the allowed maximum [%d].", count, codec.MaxSentAttributes)
	}
	return nil
}

// CheckAttributeName checks the name of a message attribute.
func CheckAttributeName(name string) error {
	switch codec.CheckAttributeName(name) {
	case codec.NameEmpty:
		return faultf("Message (user) attribute name must not be empty.")
	case codec.NameTooLong:
		return faultf("Message (user) attribute name must be shorter than 256 bytes.")
	case codec.NameReserved:
		return faultf("You can't use message attribute names beginning with 'AWS.' or 'Amazon.'. These strings are reserved for internal use.")
	case codec.NameMisplacedPeriod:
		return faultf("Message (user) attribute name '%s' must not start or end with a period, or have periods in succession.", name)
	case codec.NameInvalidCharacter:
		return faultf("Message (user) attribute name '%s' is invalid. It can contain A-Z, a-z, 0-9, underscore (_), hyphen (-), and period (.) characters.", name)
	case codec.NameValid:
	}
	return nil
}

// Transport returns the part of a data type before its custom label: String, Number,
// Binary, or an invalid type.
func Transport(dataType string) string {
	transport, _, _ := strings.Cut(dataType, ".")
	return transport
}

// CheckAttributeType checks the data type of a message attribute.
func CheckAttributeType(name, dataType string) error {
	switch Transport(dataType) {
	case "String", "Number", "Binary":
	default:
		return faultf("The type of message (user) attribute '%s' is invalid. You must use only the following supported type prefixes: Binary, Number, String.", name)
	}
	if utf8.RuneCountInString(dataType) > MaxAttributeNameLength {
		return faultf("Message (user) attribute type must be shorter than 256 bytes.")
	}
	if !codec.ValidBody([]byte(dataType)) {
		return fault(CharactersText)
	}
	return nil
}

// CheckAttributeValue checks the value of a message attribute whose data type is valid.
func CheckAttributeValue(name, dataType string, value []byte) error {
	transport := Transport(dataType)
	if len(value) == 0 {
		return faultf("Message (user) attribute '%s' must contain a non-empty value of type '%s'.", name, transport)
	}
	if transport == "Binary" {
		return nil
	}
	if transport == "Number" && !ValidNumber(string(value)) {
		return faultf("Can't cast the value of message (user) attribute '%s' to a number.", name)
	}
	// An invalid character is InvalidParameterValue here, but InvalidMessageContents in a body.
	if !codec.ValidBody(value) {
		return fault(CharactersText)
	}
	return nil
}

// ValidNumber reports whether text has at most 38 significant digits and is 0 or has a magnitude
// from 10^-128 to 10^126.
func ValidNumber(text string) bool {
	digits := 0
	seen := false
	significant := false
	mantissa, _, _ := strings.Cut(strings.ToLower(text), "e")
	for _, c := range strings.TrimLeft(mantissa, "+-") {
		switch {
		case c >= '0' && c <= '9':
			seen = true
			significant = significant || c != '0'
			if significant {
				digits++
			}
		case c != '.':
			return false // ParseFloat would accept Inf, hexadecimal numbers and _
		}
	}
	if !seen || digits > 38 {
		return false
	}
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return false
	}
	v = math.Abs(v)
	if !significant {
		return v == 0
	}
	return v >= 1e-128 && v <= 1e126
}
