package console

import (
	"errors"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

// describe returns an error as sentences. It adds no advice, because only the source of an error knows what can help.
func describe(err error) string {
	switch {
	case errors.Is(err, admin.ErrNoQueue):
		return "The queue or the destination no longer exists."
	case errors.Is(err, catalog.ErrTaskActive):
		return describeRejection(api.ErrTaskActive.Message)
	case errors.Is(err, admin.ErrInvalidQuery) && strings.Contains(err.Error(), "belongs to another queue"):
		return "The queue was deleted and created again after this page was loaded. Search again."
	case errors.Is(err, admin.ErrInvalidQuery):
		return sentence(without(err, admin.ErrInvalidQuery))
	case errors.Is(err, admin.ErrConflict):
		return sentence(without(err, admin.ErrConflict))
	}
	if rejection, ok := errors.AsType[*api.Error](err); ok {
		return describeRejection(rejection.Message)
	}
	if own, ok := errors.AsType[*failure](err); ok {
		return own.text
	}
	return sentence(err.Error())
}

// describeRejection replaces SQS error messages that name parameters that the console's forms do not have.
func describeRejection(message string) string {
	switch message {
	case api.ErrTaskDestinationGone.Message:
		return "The destination does not exist. Choose another queue."
	case api.ErrTaskToItself.Message:
		return "The destination is this queue. Choose another one."
	case api.ErrTaskQueueType.Message:
		return "Messages cannot move between a FIFO queue and a standard queue. Choose another destination."
	case api.ErrTaskActive.Message:
		return "A redrive or a replay of this queue is running. Wait for its end, or cancel it."
	case api.ErrTaskSourceNoDLQ.Message:
		return "No queue has this one as its dead-letter queue. Search for the messages, and redrive the matches."
	}
	_, text := reword(message)
	return text
}

// apiFrame matches what SQS and SNS put before the reason of an error, if anything. Its groups hold the parameter's name.
var apiFrame = regexp.MustCompile(`(?s)^(?:Invalid parameter: |Attributes Reason: |One or more parameters are invalid\. Reason: )*` +
	`(?:Value .* for parameter (\w+) is invalid\. Reason: |Invalid value for the parameter (\w+)\. Reason: |(\w+)(?: Reason)?: )?`)

// reword splits an error message of SQS or SNS into the parameter that it names, or "", and a sentence.
func reword(message string) (parameter, text string) {
	frame := apiFrame.FindStringSubmatch(message)
	text = strings.TrimRight(message[len(frame[0]):], ".")
	if text == "Subject" {
		return text, "Use at most 100 characters, without control characters."
	}
	return strings.Join(frame[1:], ""), sentence(text)
}

// atField converts an error into the problem of a field, if it names one that the form has.
func atField(err error, form url.Values) error {
	message := without(err, admin.ErrInvalidQuery)
	rejection, ok := errors.AsType[*api.Error](err)
	rejected := ok && rejection.Kind != api.ServiceUnavailable
	if !rejected && !errors.Is(err, admin.ErrInvalidQuery) {
		return err
	}

	parameter, _ := reword(message)
	text := describe(err)
	if text == describe(api.RedriveTargetMissing("")) {
		text = noSuchQueue(strings.TrimSpace(form.Get(fieldDeadLetterQueue)))
	}
	fields := map[string]string{
		api.AttrRedrivePolicy: fieldDeadLetterQueue, "Endpoint": "queue", "Too many tags": "key",
		"Message must": "body", "Message too long": "body", "message attribute": "attributes", "Invalid characters": "attributes",
		"destination": "destination", "target queue": "to", "no partition": "partition", "under this name": "name",
	}
	candidates := []string{parameter, fields[parameter]}
	for _, phrase := range slices.Sorted(maps.Keys(fields)) {
		if strings.Contains(text, phrase) {
			candidates = append(candidates, fields[phrase])
		}
	}
	first, _, _ := strings.Cut(message, " ") // The errors of the admin API begin with the parameter.
	candidates = append(candidates, first)
	named := slices.DeleteFunc(api.QueueAttributeNames(), func(name string) bool { return !strings.Contains(text, name) })
	slices.SortStableFunc(named, func(a, b string) int { return strings.Index(text, a) - strings.Index(text, b) }) // The subject comes first.
	candidates = append(candidates, named...)

	tooLarge := strings.HasPrefix(text, "Message must be shorter") || strings.HasPrefix(text, "Message too long")
	if tooLarge && strings.TrimSpace(form.Get("attributes")) != "" {
		text += " The body and the attributes count together."
		return problems{"body": text, "attributes": text}
	}
	if i := slices.IndexFunc(candidates, func(field string) bool { return form.Has(field) && !isHidden(field) }); i >= 0 {
		return problems{candidates[i]: text}
	}
	return err
}

// describeReason returns why a move task or a replay has failed. SQS reports a missing queue by its error code.
func describeReason(reason, destination string) string {
	switch {
	case reason != "AWS.SimpleQueueService.NonExistentQueue":
		return sentence(reason)
	case destination != "":
		return "The destination no longer exists."
	}
	return "Some messages have no source queue to return to. Start again, and choose a destination."
}

// without strips a sentinel error's text from the start of an error message.
func without(err, class error) string {
	return strings.TrimPrefix(err.Error(), class.Error()+": ")
}

// sentence begins a text with a capital letter, and ends it with a period.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	first, size := utf8.DecodeRuneInString(text)
	if unicode.IsLower(first) {
		text = string(unicode.ToUpper(first)) + text[size:]
	}
	return strings.TrimSuffix(text, ".") + "."
}
