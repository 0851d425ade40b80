package ydb

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/trace"
	"google.golang.org/grpc"
)

// A node counts as unresponsive only if another node responds. With BalancerNearestDC, the balancer never chooses
// nodes in other data centers while the local nodes accept connections, which hung processes still do. If all local
// nodes hung, there would be no responding node to compare them with. The nodeSet therefore also probes all nodes
// that discovery lists.

// enrollingKey marks a dummy call that only adds its node's connection to the nodeSet. The call is never sent.
type enrollingKey struct{}

// listOption returns the driver option that records the result of each discovery.
func (s *nodeSet) listOption() sdk.Option {
	return sdk.WithTraceDriver(trace.Driver{
		OnBalancerUpdate: func(trace.DriverBalancerUpdateStartInfo) func(trace.DriverBalancerUpdateDoneInfo) {
			return func(done trace.DriverBalancerUpdateDoneInfo) { s.listed.Store(&done.Endpoints) }
		},
	})
}

// listedNodes returns the nodes of the latest discovery. There are none with BalancerSingle.
func (s *nodeSet) listedNodes() []trace.EndpointInfo {
	if listed := s.listed.Load(); listed != nil {
		return *listed
	}
	return nil
}

// enrollListed adds the discovered nodes to the set of probed nodes. The SDK reveals a node's connection only to the
// interceptors of a call, so each node gets a dummy call that the interceptor drops.
func (s *nodeSet) enrollListed(ctx context.Context, balancer grpc.ClientConnInterface) {
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, enrollingKey{}, true), nodeProbeInterval)
	defer cancel()

	client := Ydb_Discovery_V1.NewDiscoveryServiceClient(balancer)
	for _, endpoint := range s.listedNodes() {
		// A failed call is repeated before the next round of probes.
		_, _ = client.WhoAmI(sdk.WithPreferredNodeID(ctx, endpoint.NodeID()), &Ydb_Discovery.WhoAmIRequest{})
	}
}
