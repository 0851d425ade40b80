package console

import (
	"fmt"
	"net/http"
	"strings"

	"sqsgate/gateway/catalog"
)

// maxSuggestions bounds the queue names that an input field offers for autocompletion.
const maxSuggestions = 1000

// suggestions returns the writable queues that pass the filter, for autocompletion. It returns nil if the response has
// no input fields.
func (c *Console) suggestions(r *http.Request, fits func(*catalog.Queue) bool) []string {
	if c.opts.ReadOnly || polling(r) {
		return nil
	}
	return c.opts.Catalog.Select("", maxSuggestions, func(q catalog.Queue) bool { return !receiveOnly(&q) && fits(&q) })
}

// nameIn extracts the queue name from one of this server's queue ARNs or URLs. Any other text is only trimmed.
func (c *Console) nameIn(r *http.Request, text string) string {
	text = strings.TrimSpace(text)
	for _, prefix := range []string{c.opts.Gateway.ARN(""), c.queueURL(r, "")} {
		if name, ok := strings.CutPrefix(text, prefix); ok && prefix != "" && name != "" {
			return name
		}
	}
	return text
}

// queueField returns the name of the queue in a field, or "" if the field is empty. If only a FIFO queue fits,
// the user may leave out the .fifo suffix.
func (c *Console) queueField(r *http.Request, form input, field string, onlyFIFO bool) string {
	name := c.nameIn(r, form.Get(field))
	switch {
	case name == "":
	case strings.Contains(name, ":"): // No queue name contains a colon.
		form.reject(field, "%.200q is not a queue of this server. Enter a name, or an ARN that begins with %s", name, c.opts.Gateway.ARN(""))
	case onlyFIFO && c.opts.Catalog.Has(name+fifoSuffix):
		return name + fifoSuffix
	case !c.opts.Catalog.Has(name):
		form.likely[field] = noSuchQueue(name) // A lookup may still find its topic.
	}
	return name
}

func noSuchQueue(name string) string { return fmt.Sprintf("There is no queue named %.512s.", name) }
