package ydb

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/anypb"

	"sqsgate/internal/retry"
)

// clusterNode is one of several nodes. It counts the calls of a drop.
type clusterNode struct {
	Ydb_Topic_V1.UnimplementedTopicServiceServer
	Ydb_Discovery_V1.UnimplementedDiscoveryServiceServer

	endpoints         *Ydb_Discovery.ListEndpointsResult
	drops, roundTrips atomic.Int32
}

func (n *clusterNode) ListEndpoints(context.Context, *Ydb_Discovery.ListEndpointsRequest) (*Ydb_Discovery.ListEndpointsResponse, error) {
	n.roundTrips.Add(1)
	result, err := anypb.New(n.endpoints)
	return &Ydb_Discovery.ListEndpointsResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: result}}, err
}

func (n *clusterNode) DropTopic(context.Context, *Ydb_Topic.DropTopicRequest) (*Ydb_Topic.DropTopicResponse, error) {
	n.drops.Add(1)
	return &Ydb_Topic.DropTopicResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS}}, nil
}

// The round trip proves that the headers of a drop have arrived only if it goes to the same node.
func TestDropAndItsRoundTripUseOneNode(t *testing.T) {
	endpoints := new(Ydb_Discovery.ListEndpointsResult)
	var nodes []*clusterNode
	var address string
	for id := range uint32(3) {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		address = listener.Addr().String()
		endpoints.Endpoints = append(endpoints.Endpoints, &Ydb_Discovery.EndpointInfo{
			Address: "127.0.0.1", Port: uint32(netip.MustParseAddrPort(address).Port()), NodeId: id + 1,
		})
		node, server := &clusterNode{endpoints: endpoints}, grpc.NewServer()
		nodes = append(nodes, node)
		Ydb_Topic_V1.RegisterTopicServiceServer(server, node)
		Ydb_Discovery_V1.RegisterDiscoveryServiceServer(server, node)
		go func() { _ = server.Serve(listener) }() // until Stop
		defer server.Stop()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	conn, err := Dial(ctx, Options{DSN: "grpc://" + address + "/local", ProbeInterval: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(ctx) }()
	for conn.Ready() != nil && retry.Wait(ctx, time.Millisecond, nil) {
	}
	for range 30 {
		for _, n := range nodes {
			n.drops.Store(0)
			n.roundTrips.Store(0)
		}
		if _, err := conn.Topics().DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: "/local/queue"}); err != nil {
			t.Fatal(err)
		}
		for i, n := range nodes {
			if n.drops.Load() > n.roundTrips.Load() {
				t.Fatalf("node %d got the drop but not its round trip", i+1)
			}
		}
	}
}
