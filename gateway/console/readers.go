package console

import (
	"context"
	"net/http"
	"slices"
	"time"

	"sqsgate/gateway/admin"
)

// readersWait is how long a queue's page waits for the Topic API readers.
const readersWait = 3 * time.Second

// topicReaders is what a queue's page knows of the Topic API readers of its topic.
type topicReaders struct {
	List    []admin.Reader // only on the overview tab
	Unknown bool           // List could not be fetched
	// Keepers names the readers for which a gateway's topic would stay if the queue were deleted.
	Keepers []string
}

// readersOf returns the readers for a page that has its Queue and Deletes. Live updates do not include them.
func (c *Console) readersOf(ctx context.Context, r *http.Request, p *page) (readers topicReaders) {
	ctx, cancel := context.WithTimeout(ctx, readersWait)
	defer cancel()

	mayBeReader := func(c admin.TopicConsumer) bool { return c.Kind == "other" }
	if !isLiveUpdate(r) && slices.ContainsFunc(p.Queue.Consumers, mayBeReader) {
		list, err := c.opts.Gateway.Readers(ctx, p.Queue.Name, "")
		readers.Unknown = err != nil
		if err == nil {
			readers.List = list.Readers
		}
	}

	if p.Deletes == "consumer" {
		if found, err := c.opts.Catalog.Readers(ctx, p.Queue.Name); err == nil && found.Queue.OnOwnTopic() {
			readers.Keepers = found.Names
		}
	}
	return readers
}
