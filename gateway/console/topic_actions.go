package console

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"sqsgate/gateway/sns"
)

func (c *Console) topicActions() map[string]action {
	return map[string]action{
		"publish": c.publish, "policy": c.setTopicPolicy, "delete-topic": c.deleteTopic,
		"subscribe": c.subscribe, "edit": c.editSubscription, "unsubscribe": c.unsubscribe,
	}
}

// callSNS runs an SNS action on the topic named in the request's URL, unless the form has a problem.
func (c *Console) callSNS(r *http.Request, form input, action string, params url.Values) error {
	if err := form.err(); err != nil {
		return err
	}
	name := r.PathValue("name")
	params.Set("TopicArn", c.opts.Gateway.TopicARN(name))
	return c.opts.Gateway.CallSNS(r, c.event(r, "sns:"+action, name), params)
}

// withAttributes adds the attributes that are not empty to the parameters of an SNS action.
func withAttributes(params url.Values, attributes map[string]string) url.Values {
	n := 0
	for name, value := range attributes {
		if value != "" {
			n++
			params.Set(fmt.Sprintf("Attributes.entry.%d.key", n), name)
			params.Set(fmt.Sprintf("Attributes.entry.%d.value", n), value)
		}
	}
	return params
}

func (c *Console) createTopic(r *http.Request, form input) (string, error) {
	name := form.text("name")
	attributes := map[string]string{}
	if form.Get("type") == "fifo" {
		name = strings.TrimSuffix(name, fifoSuffix) + fifoSuffix
		attributes["FifoTopic"] = "true"
	} else if strings.HasSuffix(name, fifoSuffix) {
		return "", problems{"name": describe(errFIFOName)}
	}
	if !sns.ValidName(name) {
		return "", problems{"name": "Use 1 to 256 letters, digits, hyphens and underscores." + suffixHint(name)}
	}
	if _, err := c.opts.Gateway.SNS().Topic(r.Context(), name); err == nil { // CreateTopic would not report that the topic exists.
		return "", problems{"name": "A topic named " + name + " exists already."}
	}
	return topicPath(name), c.opts.Gateway.CallSNS(r, c.event(r, "sns:CreateTopic", name), withAttributes(url.Values{"Name": {name}}, attributes))
}

func (c *Console) deleteTopic(r *http.Request, form input) (string, error) {
	return "./topics", c.callSNS(r, form.confirmed("topic", r.PathValue("name")), "DeleteTopic", url.Values{})
}

func (c *Console) setTopicPolicy(r *http.Request, form input) (string, error) {
	t, err := c.opts.Gateway.SNS().Topic(r.Context(), r.PathValue("name"))
	if err != nil {
		return "", err
	}
	if !form.edited("Policy", t.Attributes["Policy"]) {
		return "", invalid("The policy was not changed.")
	}
	form.check("Policy", policyDefect(sns.Service, form.text("Policy")))
	return "", c.callSNS(r, form, "SetTopicAttributes", url.Values{"AttributeName": {"Policy"}, "AttributeValue": {form.text("Policy")}})
}

func (c *Console) publish(r *http.Request, form input) (string, error) {
	params := url.Values{"Message": {form.body()}}
	if subject := form.Get("Subject"); subject != "" {
		params.Set("Subject", subject)
	}
	for name, id := range form.messageIDs() {
		params.Set(name, id)
	}
	n := 0
	for name, fields := range form.messageAttributes(sns.ValidAttributeName) {
		n++
		entry := fmt.Sprintf("MessageAttributes.entry.%d.", n)
		params.Set(entry+"Name", name)
		for field, value := range fields {
			params.Set(entry+"Value."+field, value)
		}
	}
	if err := form.err(); err != nil {
		return "", err
	}

	name := r.PathValue("name")
	params.Set("TopicArn", c.opts.Gateway.TopicARN(name))
	outcome, err := c.opts.Gateway.Publish(r, c.event(r, "sns:Publish", name), params)
	noteSend(form, outcome)
	return "", err
}
