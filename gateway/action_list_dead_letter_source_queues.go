package gateway

import (
	"context"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/request"
)

// listDeadLetterSourceQueues serves ListDeadLetterSourceQueues, which lists the queues whose
// RedrivePolicy names this queue. Pagination works as in ListQueues.
func (s *Server) listDeadLetterSourceQueues(ctx context.Context, c *request.Call, r *api.ListSourcesRequest) (*api.ListSourcesResult, error) {
	maxResults, err := api.CheckList(r.MaxResults)
	if err != nil {
		return nil, err
	}
	after, err := parseNextToken(r.NextToken)
	if err != nil {
		return nil, err
	}
	q, err := s.queue(ctx, c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	redrives := s.broker.RedrivesTo(q.Name)
	names := s.catalog.Select(after, maxResults+1, func(q catalog.Queue) bool { return redrives(q) && c.May(q.Name) })
	res := &api.ListSourcesResult{}
	res.QueueURLs, res.NextToken = s.page(c.HTTP, names, maxResults, r.MaxResults.Set)
	return res, nil
}
