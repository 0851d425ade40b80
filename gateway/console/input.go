package console

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"sqsgate/gateway/api"
)

// These prefixes begin the names of the fields that accompany a field. No other name has a period.
const (
	wasPrefix     = "was."     // the stored value with which the field was shown
	triedPrefix   = "tried."   // a value that the page has submitted before, and that may have been stored
	replacePrefix = "replace." // the consent to replace a value that somebody else has stored
)

// problems says what is wrong with the fields of a form, by field name. The page shows each text at its field.
type problems map[string]string

func (problems) Error() string { return "Nothing was changed. Check the marked fields." }

// input reads a form. It collects the problems of all fields, so that the user sees them at once.
type input struct {
	url.Values
	problems problems
	// likely has problems that the action checks more thoroughly. They are reported only along with others.
	likely problems
	// questions say what valid values would lose. The user answers with the checkboxes in consents, which are by name.
	questions problems
	consents  map[string]consent
}

// consent is a checkbox that accepts the consequences of one Value of a Field.
type consent struct {
	Field, Name, Label, Value string
	Given                     bool
}

func newInput(form url.Values) input {
	return input{form, problems{}, problems{}, problems{}, map[string]consent{}}
}

// ask rejects a field until the user ticks a checkbox. If the form is shown again, the checkbox stays ticked.
func (in input) ask(field string, box consent, question string) {
	box.Field = field
	box.Given = in.Get(box.Name) == box.Value
	in.consents[box.Name] = box
	if !box.Given {
		in.questions[field] += " " + question
	}
}

// askToReplace rejects a field until the user agrees to replace exactly the stored value.
func (in input) askToReplace(field, stored, question string) {
	in.ask(field, consent{Name: replacePrefix + field, Label: "Replace that value", Value: fmt.Sprintf("%x", sha256.Sum256([]byte(stored)))}, question)
}

// reject records a problem, unless the field has one already.
func (in input) reject(field, format string, args ...any) {
	if in.problems[field] == "" {
		in.problems[field] = fmt.Sprintf(format, args...)
	}
}

// check records the error of one of the API's rules, if there is one.
func (in input) check(field string, err error) {
	if err != nil {
		_, text := reword(err.Error())
		in.reject(field, "%s", text)
	}
}

func (in input) err() error {
	if len(in.problems)+len(in.questions) == 0 {
		return nil
	}
	maps.Copy(in.likely, in.problems)
	for field, question := range in.questions {
		in.likely[field] = strings.TrimSpace(in.likely[field] + question)
	}
	return in.likely
}

func (in input) text(field string) string { return strings.TrimSpace(in.Get(field)) }

// edited reports whether the user has changed a field. It asks for consent if somebody else has changed the stored value
// since the form was shown. It also updates the field and its twin, in case the form is shown again.
func (in input) edited(field, stored string) bool {
	was := in.text(wasPrefix + field)
	tried := in.Values[triedPrefix+field]
	current := strings.TrimSpace(strings.ReplaceAll(stored, "\r\n", "\n"))
	unchanged := in.text(field) == was
	if unchanged && (len(tried) == 0 || current == was) {
		in.Set(field, stored)
		in.Set(wasPrefix+field, stored)
		return false
	}

	if !in.Has(wasPrefix+field) || current == was || current == in.text(field) || slices.Contains(tried, current) {
		in.Set(wasPrefix+field, stored)
		return true
	}
	in.askToReplace(field, current, "Meanwhile, this was changed to “"+current+"”.")
	if unchanged { // The field must still count as edited.
		in.Set(wasPrefix+field, tried[0])
	}
	return true
}

// number returns the number in a field, which may separate thousands with commas.
func (in input) number(field string, lowest, highest int64) int64 {
	text := in.text(field)
	n, err := strconv.ParseInt(strings.ReplaceAll(text, ",", ""), 10, 64)
	strayComma := strings.Contains(text, ",") && text != formatCount(n)
	if err != nil || strayComma || n < lowest || n > highest {
		in.reject(field, "Enter a whole number from %s to %s.", formatCount(lowest), formatCount(highest))
	}
	return n
}

// confirmed returns the form, which has a problem unless the user has typed the name of the queue or topic.
func (in input) confirmed(kind, name string) input {
	if in.text("confirm") != name {
		in.reject("confirm", "This is not the %s's name.", kind)
	}
	return in
}

// body returns the body of a new message.
func (in input) body() string {
	entry := api.SendEntry{Body: []byte(in.Get("body"))}
	in.check("body", api.CheckSend(&entry, api.SendRules{MaxBytes: api.MaxMessageBytes}, false))
	return in.Get("body")
}

// messageIDs returns the group ID and the deduplication ID of a new message, if they are not empty.
func (in input) messageIDs() map[string]string {
	ids := map[string]string{}
	for _, field := range []string{"MessageGroupId", "MessageDeduplicationId"} {
		id := in.Get(field)
		if id == "" {
			continue
		}
		ids[field] = id
		if !api.ValidID(id) {
			in.reject(field, "Use up to %d ASCII letters, digits and punctuation marks, without spaces.", api.MaxGroupIDLength)
		}
	}
	return ids
}

// messageAttributes parses the lines NAME=VALUE and NAME:TYPE=VALUE. A value keeps its spaces. The result has the
// fields of each attribute, as SQS and SNS name them.
func (in input) messageAttributes(isValidName func(string) bool) map[string]map[string]string {
	const field = "attributes"
	attributes := map[string]map[string]string{}
	for line := range strings.SplitSeq(in.Get(field), "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		head, value, _ := strings.Cut(line, "=")
		name, dataType, typed := strings.Cut(strings.TrimSpace(head), ":")
		if !typed {
			dataType = "String"
		}

		valueField := "StringValue"
		transport := api.Transport(dataType)
		switch {
		case !isValidName(name):
			in.reject(field, "%.64q is not a valid name. Use letters, digits, hyphens, underscores and single periods, without the prefix AWS. or Amazon.", name)
		case attributes[name] != nil:
			in.reject(field, "The name %.64q is repeated.", name)
		case value == "":
			in.reject(field, "%.64q has no value. Write one name=value on each line.", name)
		case !slices.Contains([]string{"String", "Number", "Binary"}, transport):
			in.reject(field, "The type of %.64q must be String, Number or Binary.", name)
		case transport == "Number" && !api.ValidNumber(value):
			in.reject(field, "%.64q is not a number.", value)
		case transport == "Binary":
			valueField = "BinaryValue"
			if _, err := base64.StdEncoding.DecodeString(value); err != nil {
				in.reject(field, "The value of %.64q must be in base64.", name)
			}
		}
		attributes[name] = map[string]string{"DataType": dataType, valueField: value}
	}
	return attributes
}
