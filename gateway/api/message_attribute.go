package api

import (
	"sqsgate/codec"
	"sqsgate/codec/limits"
)

// TraceHeader is the one system attribute a send may have.
const TraceHeader = "AWSTraceHeader"

func checkAttributes(attributes []Attribute, migration bool) error {
	exempt := migration && len(attributes) <= MaxMigratedAttributes
	if err := limits.CheckAttributeCount(len(attributes)); err != nil && !exempt {
		return invalidParameter(err)
	}
	for i := range attributes {
		a := &attributes[i]
		if err := limits.CheckAttributeName(a.Name); err != nil {
			return invalidParameter(err)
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
func ValidAttributeName(name string) bool { return limits.CheckAttributeName(name) == nil }

// invalidParameter gives an error of package limits its code. It returns nil for nil.
func invalidParameter(err error) error {
	if err == nil {
		return nil
	}
	return &Error{Kind: InvalidParameterValue, Message: err.Error()}
}

// Transport returns the part of a data type before its custom label: String, Number,
// Binary, or an invalid type.
func Transport(dataType string) string { return limits.Transport(dataType) }

func checkAttributeValue(attr *Attribute) error {
	if err := limits.CheckAttributeType(attr.Name, attr.DataType); err != nil {
		return invalidParameter(err)
	}
	if attr.HasList {
		return Errorf(InvalidParameterValue, "Message attribute list values in SendMessage operation are not supported.")
	}

	binary := Transport(attr.DataType) == "Binary"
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

	return invalidParameter(limits.CheckAttributeValue(attr.Name, attr.DataType, attr.Value))
}

// ValidNumber reports whether a send accepts text as the value of a Number attribute.
func ValidNumber(text string) bool { return limits.ValidNumber(text) }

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
