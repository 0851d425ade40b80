package gateway

import (
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

// rejectChangefeedTarget fails if a move task would have to write to a changefeed. Without a
// destination, messages return to the queues that use source as their dead-letter queue.
func (s *Server) rejectChangefeedTarget(source, destination string) error {
	if destination != "" {
		if q, _ := s.opts.Catalog.Look(destination); q.Changefeed {
			return api.Errorf(api.InvalidParameterValue, "The destination queue %s is a changefeed, which only its table can write to.", destination)
		}
		return nil
	}
	redrivesHere := s.broker.RedrivesTo(source)
	feeds := s.opts.Catalog.Select("", 1, func(q catalog.Queue) bool { return q.Changefeed && redrivesHere(q) })
	if len(feeds) > 0 {
		return api.Errorf(api.InvalidParameterValue,
			"Messages cannot return to %s, because it is a changefeed, which only its table can write to. Specify a DestinationArn.", feeds[0])
	}
	return nil
}
