package ydb

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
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

// singleRemedy ends each error about listed nodes that the address of the DSN may stand in front of.
const singleRemedy = "behind a proxy, a port forward or a mapped container port, set --ydb-balancer single"

// maxNamedNodes limits the nodes that an error names.
const maxNamedNodes = 3

// reachListed probes the nodes of the first discovery. It fails if none of them responds, because the user has never
// given their addresses and could not explain the errors of later calls. If only some fail, calls avoid them from the
// start.
func (s *nodeSet) reachListed(ctx context.Context, balancer grpc.ClientConnInterface) error {
	nodes, headers := s.current(ctx, balancer)
	failures := probeNodes(metadata.NewOutgoingContext(ctx, headers), nodes)
	if len(failures) == 0 {
		return nil
	}

	err := unreachedError(failures, len(nodes))
	if len(failures) == len(nodes) {
		return err
	}

	s.unreached.Store(&err)
	s.log.Warn("avoiding the YDB nodes that do not respond", slog.Any("error", err))
	for cc := range failures {
		nodes[cc].silence()
	}
	return nil
}

// unreachedError names the first nodes that have failed a probe, the cause for one of them, and the remedy.
func unreachedError(failures map[*grpc.ClientConn]error, listed int) error {
	byAddress := func(a, b *grpc.ClientConn) int { return strings.Compare(addressOf(a), addressOf(b)) }
	failed := slices.SortedFunc(maps.Keys(failures), byAddress)

	var named []string
	for _, cc := range failed[:min(len(failed), maxNamedNodes)] {
		named = append(named, addressOf(cc))
	}
	return fmt.Errorf("discovery lists nodes that cannot be reached (%d of %d), such as %s: %w; %s",
		len(failed), listed, strings.Join(named, ", "), failures[failed[0]], singleRemedy)
}

// addressOf returns the host and port of a node, without the scheme of gRPC's resolver.
func addressOf(cc *grpc.ClientConn) string {
	target := cc.Target()
	return target[strings.LastIndexByte(target, '/')+1:]
}
