// Package mixed tests mixed pipelines, in which SQS clients and Topic API applications share a topic. Existing
// topics, changefeeds, other consumers, and the records of other writers belong here.
package mixed
