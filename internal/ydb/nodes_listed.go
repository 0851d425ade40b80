package ydb

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/trace"
	"google.golang.org/grpc"
)

// A node counts as silent only if another one responds. With BalancerNearestDC, the balancer never chooses the nodes of
// other data centers while the near ones accept connections, as hung processes do. The nodeSet therefore also takes in
// the nodes that discovery lists.

// enrollingKey marks a call that only shows its node to the nodeSet. It is not sent.
type enrollingKey struct{}

// listOption returns the driver option that records the result of each discovery.
func (s *nodeSet) listOption() sdk.Option {
	return sdk.WithTraceDriver(trace.Driver{
		OnBalancerUpdate: func(trace.DriverBalancerUpdateStartInfo) func(trace.DriverBalancerUpdateDoneInfo) {
			return func(done trace.DriverBalancerUpdateDoneInfo) { s.listed.Store(&done.Endpoints) }
		},
	})
}

// listedNodes returns the nodes of the latest discovery. Without listOption there are none.
func (s *nodeSet) listedNodes() []trace.EndpointInfo {
	if listed := s.listed.Load(); listed != nil {
		return *listed
	}
	return nil
}

// enrollListed adds the listed nodes to the set. The SDK reveals a node's connection only to the
// interceptors of a call, so each node gets a call that ends there.
func (s *nodeSet) enrollListed(ctx context.Context, balancer grpc.ClientConnInterface) {
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, enrollingKey{}, true), nodeProbeInterval)
	defer cancel()

	client := Ydb_Discovery_V1.NewDiscoveryServiceClient(balancer)
	for _, endpoint := range s.listedNodes() {
		// A failed call is repeated before the next round of probes.
		_, _ = client.WhoAmI(sdk.WithPreferredNodeID(ctx, endpoint.NodeID()), &Ydb_Discovery.WhoAmIRequest{})
	}
}
