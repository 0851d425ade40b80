package console

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/topics"
)

// subscriptionFields returns the fields that show a subscription's settings.
func subscriptionFields(attributes map[string]string, deadLetterQueue string) map[string]string {
	return map[string]string{
		sns.AttrRaw:               cmp.Or(attributes[sns.AttrRaw], "false"),
		sns.AttrFilterPolicy:      attributes[sns.AttrFilterPolicy],
		sns.AttrFilterPolicyScope: cmp.Or(attributes[sns.AttrFilterPolicyScope], "MessageAttributes"),
		fieldDeadLetterQueue:      deadLetterQueue,
	}
}

// Fields returns the values with which the dialogs of a subscription open, as a URL query.
func (topicOverview) Fields(s topics.Status) string {
	values := url.Values{"subscription": {s.ARN}, "queue": {s.Queue}}
	for field, value := range subscriptionFields(s.Attributes, s.DeadLetterQueue) {
		values.Set(field, value)
	}
	return values.Encode()
}

// subscriptionAttributes converts the given fields of a form into attributes, and checks them against the stored ones.
func (c *Console) subscriptionAttributes(r *http.Request, form input, fields, stored map[string]string) map[string]string {
	set := map[string]string{}
	for field := range fields {
		if field != fieldDeadLetterQueue {
			set[field] = form.text(field)
		}
	}
	_, err := sns.CheckSubscriptionAttributes(set, stored)
	form.check(sns.AttrFilterPolicy, err)

	if _, given := fields[fieldDeadLetterQueue]; given {
		set[sns.AttrRedrivePolicy] = ""
		if name := c.queueField(r, form, fieldDeadLetterQueue, false); name != "" {
			policy, _ := json.Marshal(map[string]string{"deadLetterTargetArn": c.opts.Gateway.ARN(name)}) // Strings can always be encoded.
			set[sns.AttrRedrivePolicy] = string(policy)
		}
	}
	maps.Copy(form.problems, form.likely) // SNS accepts a queue that does not exist, and its messages would be lost.
	return set
}

func (c *Console) subscribe(r *http.Request, form input) (string, error) {
	queue := c.queueField(r, form, "queue", false)
	if queue == "" {
		form.reject("queue", "Enter the name or the ARN of a queue.")
	}
	if slices.Contains(c.opts.Gateway.SNS().SubscribedBy(queue), r.PathValue("name")) { // Subscribe could succeed, and keep the old settings.
		form.reject("queue", "This queue is already subscribed. To change its settings, use Edit in its row.")
	}
	attributes := c.subscriptionAttributes(r, form, subscriptionFields(nil, ""), nil)
	if attributes[sns.AttrFilterPolicy] == "" {
		delete(attributes, sns.AttrFilterPolicyScope)
	}
	return "", c.callSNS(r, form, "Subscribe", withAttributes(url.Values{"Protocol": {"sqs"}, "Endpoint": {c.opts.Gateway.ARN(queue)}}, attributes))
}

// editSubscription changes only the settings that the user has edited.
func (c *Console) editSubscription(r *http.Request, form input) (string, error) {
	arn := form.Get("subscription")
	sub, err := c.opts.Gateway.SNS().Subscription(r.Context(), r.PathValue("name"), arn[strings.LastIndex(arn, ":")+1:])
	if errors.Is(err, catalog.ErrNotFound) {
		return "", invalid("The subscription no longer exists.")
	}
	if err != nil {
		return "", err
	}

	fields := subscriptionFields(sub.Attributes, c.opts.Gateway.NameOfARN(sns.DeadLetterARN(sub.Attributes)))
	maps.DeleteFunc(fields, func(field, stored string) bool { return !form.edited(field, stored) })
	if len(fields) == 0 {
		return "", invalid("No setting was changed.")
	}
	set := c.subscriptionAttributes(r, form, fields, sub.Attributes)
	if err := form.err(); err != nil {
		return "", err
	}
	return "", c.opts.Gateway.SetSubscription(r, c.event(r, "sns:SetSubscriptionAttributes", sub.Topic), arn, set)
}

func (c *Console) unsubscribe(r *http.Request, form input) (string, error) {
	return "", c.callSNS(r, form, "Unsubscribe", url.Values{"SubscriptionArn": {form.Get("subscription")}})
}
