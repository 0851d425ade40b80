package api

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"sqsgate/codec"
)

// TraceHeader is the one system attribute a send may have.
const TraceHeader = "AWSTraceHeader"

func checkAttributes(attributes []Attribute) error {
	if n := len(attributes); n > MaxMessageAttributes {
		return Errorf(InvalidParameterValue, "Number of message attributes [%d] exceeds the allowed maximum [%d].", n, MaxMessageAttributes)
	}
	for i := range attributes {
		a := &attributes[i]
		if err := checkAttributeName(a.Name); err != nil {
			return err
		}
		for j := range i {
			if attributes[j].Name == a.Name {
				return Errorf(InvalidParameterValue, "Message (user) attribute name '%s' already exists.", clip(a.Name))
			}
		}
		if err := checkAttributeValue(a); err != nil {
			return err
		}
	}
	return nil
}

// ValidAttributeName reports whether a send accepts the name for a message attribute.
func ValidAttributeName(name string) bool { return checkAttributeName(name) == nil }

func checkAttributeName(name string) error {
	switch codec.CheckAttributeName(name) {
	case codec.NameEmpty:
		return Errorf(InvalidParameterValue, "Message (user) attribute name must not be empty.")
	case codec.NameTooLong:
		return Errorf(InvalidParameterValue, "Message (user) attribute name must be shorter than 256 bytes.")
	case codec.NameReserved:
		return Errorf(InvalidParameterValue, "You can't use message attribute names beginning with 'AWS.' or 'Amazon.'. These strings are reserved for internal use.")
	case codec.NameMisplacedPeriod:
		return Errorf(InvalidParameterValue, "Message (user) attribute name '%s' must not start or end with a period, or have periods in succession.", name)
	case codec.NameInvalidCharacter:
		return Errorf(InvalidParameterValue, "Message (user) attribute name '%s' is invalid. It can contain A-Z, a-z, 0-9, underscore (_), hyphen (-), and period (.) characters.", name)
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

func checkAttributeValue(attr *Attribute) error {
	transport := Transport(attr.DataType)
	switch transport {
	case "String", "Number", "Binary":
	default:
		return Errorf(InvalidParameterValue, "The type of message (user) attribute '%s' is invalid. You must use only the following supported type prefixes: Binary, Number, String.", attr.Name)
	}
	if utf8.RuneCountInString(attr.DataType) > MaxAttributeNameLength {
		return Errorf(InvalidParameterValue, "Message (user) attribute type must be shorter than 256 bytes.")
	}
	if !codec.ValidBody([]byte(attr.DataType)) {
		return &Error{Kind: InvalidParameterValue, Message: charactersText}
	}
	if attr.HasList {
		return Errorf(InvalidParameterValue, "Message attribute list values in SendMessage operation are not supported.")
	}

	binary := transport == "Binary"
	hasOtherType := attr.HasBinary
	if binary {
		hasOtherType = attr.HasString
	}
	if hasOtherType {
		field := "String"
		if binary {
			field = "Binary"
		}
		return Errorf(InvalidParameterValue, "The message (user) attribute '%s' with type '%s' must use field '%s'.", attr.Name, clip(attr.DataType), field)
	}

	if len(attr.Value) == 0 {
		return Errorf(InvalidParameterValue, "Message (user) attribute '%s' must contain a non-empty value of type '%s'.", attr.Name, transport)
	}
	if binary {
		return nil
	}
	if transport == "Number" && !ValidNumber(string(attr.Value)) {
		return Errorf(InvalidParameterValue, "Can't cast the value of message (user) attribute '%s' to a number.", attr.Name)
	}
	// An invalid character is InvalidParameterValue here, but InvalidMessageContents in a body.
	if !codec.ValidBody(attr.Value) {
		return &Error{Kind: InvalidParameterValue, Message: charactersText}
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

func checkSystemAttributes(attributes []Attribute) error {
	for i := range attributes {
		a := &attributes[i]
		if a.Name != TraceHeader || i > 0 {
			return Errorf(InvalidParameterValue, "Message system attribute name '%s' is invalid.", clip(a.Name))
		}
		if a.DataType != "String" {
			return Errorf(InvalidParameterValue, "The type of message (system) attribute '%s' is invalid. You must use only the following supported type prefixes: String.", a.Name)
		}
		if a.HasBinary || a.HasList || len(a.Value) == 0 {
			return Errorf(InvalidParameterValue, "Message (system) attribute '%s' must contain a non-empty value of type 'String'.", a.Name)
		}
		if !codec.ValidBody(a.Value) {
			return &Error{Kind: InvalidParameterValue, Message: charactersText}
		}
	}
	return nil
}
