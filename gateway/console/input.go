package console

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"sqsgate/gateway/api"
)

// wasPrefix begins the name of a hidden field that holds the stored value with which a field was shown.
const wasPrefix = "was."

// problems says what is wrong with the fields of a form, by field name. The page shows each text at its field.
type problems map[string]string

func (problems) Error() string { return "Nothing was changed. Check the marked fields." }

// input reads a form. It collects the problems of all fields, so that the user sees them at once.
type input struct {
	url.Values
	problems problems
	// likely has problems that the action checks more thoroughly. They are reported only along with others.
	likely problems
	// questions say what valid values would lose. The user answers with a checkbox in consents, or by submitting again.
	questions problems
	consents  map[string]*consent
}

// consent is a checkbox that accepts the consequences of one Value of a field.
type consent struct {
	Name, Label, Value string
	Given              bool
}

func newInput(form url.Values) input {
	return input{form, problems{}, problems{}, problems{}, map[string]*consent{}}
}

// ask rejects a field until the user ticks a checkbox. If the form is shown again, the checkbox stays ticked.
func (in input) ask(field string, box consent, question string) {
	box.Given = in.Get(box.Name) == box.Value
	in.consents[field] = &box
	if !box.Given {
		in.questions[field] += " " + question
	}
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

// edited reports whether the user has changed a field. It rejects the field if its stored value has changed too, since
// the form was shown. Submitting the form again then replaces that value. A field that the user has not changed gets the
// stored value, in case the form is shown again.
func (in input) edited(field, stored string) bool {
	was := in.text(wasPrefix + field)
	if in.text(field) == was {
		in.Set(field, stored)
		in.Set(wasPrefix+field, stored)
		return false
	}

	stored = strings.TrimSpace(strings.ReplaceAll(stored, "\r\n", "\n"))
	if in.Has(wasPrefix+field) && stored != was && stored != in.text(field) {
		in.questions[field] = " Meanwhile, this was changed to “" + stored + "”. Save again to replace that value."
		in.Set(wasPrefix+field, stored)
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
		if len(id) > api.MaxGroupIDLength || strings.ContainsFunc(id, func(r rune) bool { return r <= ' ' || r > '~' }) {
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
