package console

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"sqsgate/gateway/api"
)

func (c *Console) queueActions() map[string]action {
	return map[string]action{
		"send": c.sendMessage, "attributes": c.setAttributes, "tag": c.tagQueue, "untag": c.untagQueue,
		"purge": c.purgeQueue, "delete": c.deleteQueue, "redrive": c.startRedrive, "cancel": c.cancelRedrive,
		"change": c.changeMessages, "replay": c.startReplay, "cancel-replay": c.cancelReplay,
	}
}

// call runs an SQS action on the queue named in the request's URL, unless the form has a problem.
func (c *Console) call(r *http.Request, form input, action string, params map[string]any) error {
	if err := form.err(); err != nil {
		return err
	}
	params["QueueUrl"] = c.opts.Gateway.ARN(queueName(r)) // Unlike a URL or a name with slashes, an ARN is unambiguous.
	return c.opts.Gateway.Call(r, c.event(r, action, queueName(r)), params)
}

func (c *Console) tagQueue(r *http.Request, form input) (string, error) {
	form.check("key", api.CheckTags(map[string]string{form.text("key"): ""}, nil))
	form.check("value", api.CheckTags(map[string]string{"key": form.Get("value")}, nil))
	return "", c.changeTag(r, form, form.text("key"), "TagQueue", map[string]any{"Tags": map[string]string{form.text("key"): form.Get("value")}})
}

func (c *Console) untagQueue(r *http.Request, form input) (string, error) {
	key, err := url.QueryUnescape(form.Get("key")) // A field cannot hold every character unescaped.
	if err != nil {
		return "", invalid("The tag's key cannot be decoded.")
	}
	return "", c.changeTag(r, form, key, "UntagQueue", map[string]any{"TagKeys": []string{key}})
}

// changeTag is like call, but asks before it discards a value that the form's page did not show.
func (c *Console) changeTag(r *http.Request, form input, key, action string, params map[string]any) error {
	q, err := c.opts.Gateway.DescribeWithoutConsumers(r.Context(), queueName(r))
	if err != nil {
		return err
	}
	shown, _ := url.ParseQuery(form.Get(wasPrefix + "tags")) // The template has encoded it.
	if stored := q.Tags[key]; form.Has(wasPrefix+"tags") && !slices.Contains([]string{"", shown.Get(key), form.Get("value")}, stored) {
		question := fmt.Sprintf("Meanwhile, the tag %s was set to “%s”.", key, stored)
		if !form.Has("value") { // The next page shows the value beside its button.
			return invalid("%s Remove it again to discard that value.", question)
		}
		form.askToReplace("value", key+"="+stored, question)
	}
	return c.call(r, form, action, params)
}

func (c *Console) sendMessage(r *http.Request, form input) (string, error) {
	params := map[string]any{"MessageBody": form.body(), "MessageAttributes": form.messageAttributes(api.ValidAttributeName)}
	for name, id := range form.messageIDs() {
		params[name] = id
	}
	if form.text("DelaySeconds") != "" {
		params["DelaySeconds"] = form.number("DelaySeconds", 0, api.MaxDelaySeconds)
	}
	if err := form.err(); err != nil {
		return "", err
	}

	name := queueName(r)
	params["QueueUrl"] = c.opts.Gateway.ARN(name)
	outcome, err := c.opts.Gateway.Send(r, c.event(r, "SendMessage", name), params)
	noteSend(form, outcome)
	if r.PathValue("offset") != "" { // The message of this page may be gone.
		return queuePath(name) + "/messages", err
	}
	return "", err
}

func (c *Console) purgeQueue(r *http.Request, form input) (string, error) {
	next := queuePath(queueName(r))
	if form.Has("drafts") { // Another page would lose them.
		next = ""
	}
	return next, c.callIfConfirmed(r, form, "PurgeQueue")
}

func (c *Console) deleteQueue(r *http.Request, form input) (string, error) {
	q, _ := c.opts.Catalog.Cached(queueName(r)) // DeleteQueue reports a missing queue.
	if err := c.callIfConfirmed(r, form, "DeleteQueue"); err != nil {
		return "", err
	}
	if q.OnOwnTopic() && len(c.measureReaders(&q, 0)) > 0 {
		form.Set(fieldCaution, cautionKeptTopic)
	}
	return homeLink, nil
}

func (c *Console) startRedrive(r *http.Request, form input) (string, error) {
	params := map[string]any{"SourceArn": c.opts.Gateway.ARN(queueName(r))}
	if destination := c.queueField(r, form, "destination", false); destination != "" {
		params["DestinationArn"] = c.opts.Gateway.ARN(destination)
	}
	if field := "MaxNumberOfMessagesPerSecond"; form.text(field) != "" {
		params[field] = form.number(field, 1, api.MaxMoveRate)
	}
	return "", c.call(r, form, "StartMessageMoveTask", params)
}

func (c *Console) cancelRedrive(r *http.Request, form input) (string, error) {
	handle := api.TaskHandle{TaskID: form.Get("task"), SourceARN: c.opts.Gateway.ARN(queueName(r))}
	return "", c.call(r, form, "CancelMessageMoveTask", map[string]any{"TaskHandle": handle.String()})
}
