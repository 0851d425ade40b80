package main

import (
	"context"
	"fmt"
	"path"
	"strconv"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// probedConsumers is one more than the five that a public cloud documents for its streams.
const probedConsumers = 6

// consumers tests whether an administrator has limited the consumers of a topic to a few.
func (p *probe) consumers(ctx context.Context) {
	_, err := p.create(ctx, func(req *Ydb_Topic.CreateTopicRequest) {
		for n := range probedConsumers {
			req.Consumers = append(req.Consumers, &Ydb_Topic.Consumer{Name: "c" + strconv.Itoa(n)})
		}
	})
	p.row(fmt.Sprintf("%d consumers per topic", probedConsumers), has(err), "many queues on one topic")
}

// coordination creates a coordination node and holds a semaphore on it, as every gateway does.
func (p *probe) coordination(ctx context.Context) error {
	node := path.Join(p.dir, "node")
	err := withinQuota(ctx, p.conn.Coordination().CreateNode, &Ydb_Coordination.CreateNodeRequest{Path: node, Config: &Ydb_Coordination.Config{}})
	if !p.noteExceeded(err) && (err == nil || ydb.Retryable(err)) { // the node may exist even if the call failed
		p.node = node
	}
	if err == nil {
		holder := ydb.NewHolder(ydb.HolderOptions{
			Client: p.conn.Coordination(), Node: node, Semaphore: "check", Description: "sqsgate check", Timeout: ydb.ResponseTimeout,
		})
		err = holder.Hold(ctx, func(ydb.Observation) { holder.Release() })
	}
	p.row("coordination nodes", has(err), "membership, also of a single gateway")
	if err != nil {
		return fmt.Errorf("cannot use a coordination node: %w", err)
	}
	return nil
}
