package console

import (
	"net/http"
	"net/url"

	"sqsgate/gateway/api"
)

func (c *Console) queueActions() map[string]action {
	return map[string]action{
		"send": c.sendMessage, "attributes": c.setAttributes, "tag": c.tagQueue, "untag": c.untagQueue,
		"purge": c.purgeQueue, "delete": c.deleteQueue, "redrive": c.startRedrive, "cancel": c.cancelRedrive,
		"change": c.changeMessages, "replay": c.startReplay, "cancel-replay": c.cancelReplay,
	}
}

// call runs an SQS action on the queue named in the request's URL.
func (c *Console) call(r *http.Request, action string, params map[string]any) error {
	name := queueName(r)
	// Unlike a URL or a name with slashes, an ARN is unambiguous.
	params["QueueUrl"] = c.opts.Gateway.ARN(name)
	return c.opts.Gateway.Call(r, c.event(r, action, name), params)
}

func (c *Console) tagQueue(r *http.Request, form input) (string, error) {
	form.check("key", api.CheckTags(map[string]string{form.text("key"): ""}, nil))
	form.check("value", api.CheckTags(map[string]string{"key": form.Get("value")}, nil))
	if err := form.err(); err != nil {
		return "", err
	}
	return "", c.call(r, "TagQueue", map[string]any{"Tags": map[string]string{form.text("key"): form.Get("value")}})
}

func (c *Console) untagQueue(r *http.Request, form input) (string, error) {
	key, err := url.QueryUnescape(form.Get("key")) // A field cannot hold every character unescaped.
	if err != nil {
		return "", invalid("The tag's key cannot be decoded.")
	}
	return "", c.call(r, "UntagQueue", map[string]any{"TagKeys": []string{key}})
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
	return next, c.callConfirmed(r, form, "PurgeQueue")
}

func (c *Console) deleteQueue(r *http.Request, form input) (string, error) {
	return homeLink, c.callConfirmed(r, form, "DeleteQueue")
}

// callConfirmed runs an SQS action only if the user has typed the queue's name.
func (c *Console) callConfirmed(r *http.Request, form input, action string) error {
	if err := form.confirm("queue", queueName(r)); err != nil {
		return err
	}
	return c.call(r, action, map[string]any{})
}

func (c *Console) startRedrive(r *http.Request, form input) (string, error) {
	name := queueName(r)
	params := map[string]any{"SourceArn": c.opts.Gateway.ARN(name)}
	if destination := c.queueField(r, form, "destination", false); destination != "" {
		params["DestinationArn"] = c.opts.Gateway.ARN(destination)
	}
	if field := "MaxNumberOfMessagesPerSecond"; form.text(field) != "" {
		params[field] = form.number(field, 1, api.MaxMoveRate)
	}
	if err := form.err(); err != nil {
		return "", err
	}
	return "", c.opts.Gateway.Call(r, c.event(r, "StartMessageMoveTask", name), params)
}

func (c *Console) cancelRedrive(r *http.Request, form input) (string, error) {
	name := queueName(r)
	handle := api.TaskHandle{TaskID: form.Get("task"), SourceARN: c.opts.Gateway.ARN(name)}
	return "", c.opts.Gateway.Call(r, c.event(r, "CancelMessageMoveTask", name), map[string]any{"TaskHandle": handle.String()})
}
