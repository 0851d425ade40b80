package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
)

// setAttributes sets only the attributes that the user has edited, so that concurrent changes to the others survive.
func (c *Console) setAttributes(r *http.Request, form input) (string, error) {
	q, err := c.opts.Gateway.DescribeWithoutConsumers(r.Context(), queueName(r))
	if err != nil {
		return "", err
	}

	set := map[string]string{}
	redrive := false
	for _, group := range editableAttributes(q.FIFO) {
		for _, a := range group.Attributes {
			switch stored := a.storedIn(q); {
			case !form.edited(a.Name, stored): // The two parts of a RedrivePolicy are set together, so both must be current.
			case a.Name == fieldDeadLetterQueue, a.Name == fieldMaxReceiveCount:
				redrive = true
			case a.Name == api.AttrKmsReuse && form.text(a.Name)+form.text(api.AttrKmsKey) == "": // It is hidden with its key.
			case a.Kind == "json":
				set[a.Name] = form.text(a.Name)
				if a.Name == api.AttrPolicy { // The error of SQS may not name the defect.
					form.check(a.Name, policyDefect(api.Service, set[a.Name]))
				}
				_, err := api.CheckQueueAttributes(map[string]string{a.Name: set[a.Name]}, nil, q.FIFO)
				form.check(a.Name, err)
			default:
				set[a.Name] = c.attribute(form, a.Name, q.Attributes)
			}
		}
	}

	if redrive {
		set[api.AttrRedrivePolicy] = c.redrivePolicy(r, form, q.FIFO)
		if form.text(fieldDeadLetterQueue) == "" && q.DeadLetter.Target == "" && form.text(fieldMaxReceiveCount) != "" {
			form.reject(fieldDeadLetterQueue, "%s needs a dead-letter queue.", fieldMaxReceiveCount)
		}
	}
	if set[api.AttrKmsReuse] != "" && form.text(api.AttrKmsKey) == "" {
		form.reject(api.AttrKmsReuse, "This period needs a %s.", api.AttrKmsKey)
	}
	c.confirmRetention(r, form, q, set)
	confirmMinimum(form, q, set)

	if len(set) == 0 && form.err() == nil {
		return "", invalid("No attribute was changed.")
	}
	if set[api.AttrTopicRetention] != "" {
		form.Set(fieldCaution, cautionRetention)
	}
	return "", c.call(r, form, "SetQueueAttributes", map[string]any{"Attributes": set})
}

// attribute returns the value of a field that is named after a queue attribute. stored is nil for a new queue.
func (c *Console) attribute(form input, name string, stored map[string]string) string {
	lowest, highest, isNumber := api.QueueIntRange(name)
	if !isNumber {
		return form.text(name)
	}
	limit := int64(c.opts.Catalog.Limits().PartitionsPerQueue)
	if limit > 0 && (name == api.AttrMinActivePartitions || name == api.AttrMaxActivePartitions) {
		highest = min(highest, max(limit, api.QueueInt(stored, name))) // A queue may be older than the limit.
	}
	return strconv.FormatInt(form.number(name, lowest, highest), 10)
}

// confirmMinimum rejects a minimum of partitions that would raise the maximum too, until the user confirms it.
func confirmMinimum(form input, q *admin.Queue, set map[string]string) {
	const field = api.AttrMinActivePartitions
	maximum := api.QueueInt(q.Attributes, api.AttrMaxActivePartitions)
	raises := maximum > 0 && api.QueueInt(set, field) > maximum && set[api.AttrMaxActivePartitions] == ""
	if raises && form.problems[field] == "" {
		form.ask(field, consent{Name: "raise", Label: "Raise the maximum too", Value: set[field]},
			"This exceeds the maximum of "+formatCount(maximum)+". Partitions never merge, so more partitions cannot be undone.")
	}
}

// policyDefect returns why an access policy is invalid, or nil. An empty text means no policy.
func policyDefect(service, text string) error {
	if text == "" {
		return nil
	}
	if err := json.Unmarshal([]byte(text), new(any)); err != nil {
		return fmt.Errorf("this is not valid JSON: %w", err)
	}
	_, defect := policy.Compile(service, text)
	return defect
}

// redrivePolicy returns the RedrivePolicy that a form describes, or "" for none.
func (c *Console) redrivePolicy(r *http.Request, form input, fifo bool) string {
	target := c.queueField(r, form, fieldDeadLetterQueue, fifo)
	if target == "" {
		return ""
	}
	text, _ := json.Marshal(map[string]any{ // Strings and numbers can always be encoded.
		"deadLetterTargetArn": c.opts.Gateway.ARN(target),
		"maxReceiveCount":     form.number(fieldMaxReceiveCount, 1, api.MaxReceiveCount),
	})
	return string(text)
}
