package gateway

import (
	"context"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

// listDeadLetterSourceQueues serves ListDeadLetterSourceQueues, which lists the queues whose
// RedrivePolicy names this queue. Pagination works as in ListQueues.
func (s *Server) listDeadLetterSourceQueues(ctx context.Context, c *call, r *api.ListSourcesRequest) (*api.ListSourcesResult, error) {
	most, err := api.CheckList(r.MaxResults)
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
	redrives := s.opts.redrivesTo(q.Name)
	names := s.opts.Catalog.Select(after, most+1, func(q catalog.Queue) bool { return redrives(q) && c.may(q.Name) })
	res := &api.ListSourcesResult{}
	res.QueueURLs, res.NextToken = s.page(c.request, names, most, r.MaxResults.Set)
	return res, nil
}

// redrivesTo returns a filter for the queues whose dead-letter queue is target.
func (o *Options) redrivesTo(target string) func(catalog.Queue) bool {
	return func(q catalog.Queue) bool {
		text := q.Attributes[api.AttrRedrivePolicy]
		// Most queues have no policy or a different target, so avoid parsing them.
		if topic, _ := api.SplitName(target); !strings.Contains(text, topic) {
			return false
		}
		policy, err := api.ParseRedrive(text)
		return err == nil && o.nameOfARN(policy.TargetARN) == target
	}
}
