package sns

import (
	"strings"

	"sqsgate/codec"
	"sqsgate/gateway/api"
	"sqsgate/gateway/sns/notification"
)

// maxMessageAttributes leaves room for the subject among the 100 attributes that a record can have.
const maxMessageAttributes = 99

func checkMessageAttributes(attributes []api.Attribute) error {
	if n := len(attributes); n > maxMessageAttributes {
		return Errorf(ParameterValueInvalid, "Number of message attributes [%d] exceeds the allowed maximum [%d].", n, maxMessageAttributes)
	}
	names := make(map[string]struct{}) // stays on the stack for up to eight names
	for i := range attributes {
		a := &attributes[i]
		if err := checkAttributeName(a.Name); err != nil {
			return err
		}
		if _, twice := names[a.Name]; twice {
			return Errorf(ParameterValueInvalid, "The message attribute name '%s' is repeated.", a.Name)
		}
		names[a.Name] = struct{}{}
		if err := checkAttributeValue(a); err != nil {
			return err
		}
	}
	return nil
}

// checkAttributeName accepts names that start with "AWS.", unlike SQS, because SNS defines such
// attributes for its other protocols.
func checkAttributeName(name string) error {
	switch {
	case name == "":
		return Errorf(ParameterValueInvalid, "The message attribute name must not be empty.")
	case len(name) > api.MaxAttributeNameLength:
		return Errorf(ParameterValueInvalid, "Length of message attribute name must be less than 256 bytes.")
	case name[0] == '.':
		return Errorf(ParameterValueInvalid, "Invalid message attribute name starting with character '.' was found.")
	case name[len(name)-1] == '.':
		return Errorf(ParameterValueInvalid, "Invalid message attribute name ending with character '.' was found.")
	case strings.Contains(name, ".."):
		return Errorf(ParameterValueInvalid, "Message attribute name can not have successive '.' character.")
	case name == notification.SubjectAttribute:
		return Errorf(ParameterValueInvalid, "The message attribute name '%s' is reserved. Use the Subject parameter.", name)
	}
	for _, c := range name {
		if c != '.' && !api.IsIdentifierChar(c) {
			return Errorf(ParameterValueInvalid, "Invalid non-alphanumeric character '#x%X' was found in the message attribute name. "+
				"Can only include alphanumeric characters, hyphens, underscores, or dots.", c)
		}
	}
	return nil
}

func checkAttributeValue(a *api.Attribute) error {
	transport := api.Transport(a.DataType)
	field := "String"
	if transport == "Binary" {
		field = transport
	}
	switch {
	case a.DataType == "":
		return Errorf(ValidationError, "1 validation error detected: Value null at 'messageAttributes.%s.member.dataType' failed to satisfy constraint: "+
			"Member must not be null", a.Name)
	case transport != field && transport != "Number", a.DataType == transport+".",
		len(a.DataType) > api.MaxAttributeNameLength, !codec.ValidBody([]byte(a.DataType)):
		return Errorf(ParameterValueInvalid, "The message attribute '%s' has an invalid message attribute type, "+
			"the set of supported type prefixes is Binary, Number, and String.", a.Name)
	case field == "Binary" && a.HasString, field == "String" && a.HasBinary:
		return Errorf(ParameterValueInvalid, "The message attribute '%s' with type '%s' must use field '%s'.", a.Name, a.DataType, field)
	case len(a.Value) == 0:
		return Errorf(ParameterValueInvalid, "The message attribute '%s' must contain non-empty message attribute value for message attribute type '%s'.", a.Name, a.DataType)
	case transport == "Number" && !api.ValidNumber(string(a.Value)):
		return Errorf(ParameterValueInvalid, "Could not cast message attribute '%s' value to number.", a.Name)
	case field == "String" && !codec.ValidBody(a.Value):
		return Errorf(ParameterValueInvalid, "The value of the message attribute '%s' has invalid characters.", a.Name)
	}
	return nil
}

// ValidAttributeName reports whether Publish accepts a message attribute's name.
func ValidAttributeName(name string) bool { return checkAttributeName(name) == nil }
