package gateway

import "sqsgate/internal/sns/topics"

func newTopics(o *Options) *topics.Service {
	return topics.New(topics.Options{
		Catalog: o.Catalog, Consumer: o.Consumer, Pool: o.Pool, Homes: o.Homes,
		Database: o.Database, Region: o.Region, Account: o.Account, PublicURL: o.PublicURL, Encodings: o.Encodings,
		QueueName: o.nameOfARN, Logger: o.Logger, Registerer: o.Registerer,
	})
}

// SNS returns the SNS topics and subscriptions, for the admin API.
func (o *Overview) SNS() *topics.Service { return o.s.topics }
