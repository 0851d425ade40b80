package gateway

import "sqsgate/internal/sns/topics"

func newTopics(s *Server) *topics.Service {
	o := &s.opts
	return topics.New(topics.Options{
		Catalog: o.Catalog, Consumer: o.Consumer, Pool: o.Pool, Homes: o.Homes,
		Database: o.Database, Region: o.Region, Account: o.Account, PublicURL: o.PublicURL, Encodings: o.Encodings,
		QueueName: o.nameOfARN, Depth: s.depthOf, Logger: o.Logger, Registerer: o.Registerer,
	})
}

// SNS returns the SNS topics and subscriptions, for the admin API.
func (o *Overview) SNS() *topics.Service { return o.s.topics }
