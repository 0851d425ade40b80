package consumer_test

import (
	"context"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"google.golang.org/grpc"

	"sqsgate/cluster"
	"sqsgate/cluster/members"
	"sqsgate/consumer"
)

// clusterHome is the Home of one gateway: its view of the members, over its own wire.
type clusterHome struct{ c *cluster.Cluster }

func (h clusterHome) Here(queue string) bool {
	_, here, _ := h.c.Home(queue)
	return here
}

func (h clusterHome) Coordinated() bool               { return true }
func (h clusterHome) Mandate(queue string) bool       { return h.c.Mandate(queue) }
func (h clusterHome) HandOff(context.Context, string) {}
func (h clusterHome) Changed() <-chan struct{}        { return h.c.Changed() }

// join adds a gateway to the gateway cluster, if the plan uses cluster mode.
func (w *world) join(g *gateway) consumer.Home {
	if !w.plan.homes {
		return soleHome{}
	}
	var err error
	g.cluster, err = cluster.Start(cluster.Options{
		Coordination: &wiredCoordination{w: g.wire}, Scheme: g.wire.scheme(), Database: "/local", StateRoot: "sqsgate",
		Name: g.name, Peer: g.name + ":1", Protocols: members.Protocols{Min: 1, Max: 1}, Logger: w.logger(g.name),
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return clusterHome{g.cluster}
}

// leave announces that a gateway is leaving.
func (g *gateway) leave(ctx context.Context) {
	if g.cluster == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = g.cluster.Leave(ctx) // on failure the peers detect the exit themselves
}

// route returns the gateway that serves a request for q that arrived at g.
func (w *world) route(g *gateway, q *simQueue) *gateway {
	if g.cluster == nil {
		return g
	}
	home, _, ok := g.cluster.Home(q.spec.Key())
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, other := range w.gateways {
		if ok && other.name == home.Name {
			return other
		}
	}
	return g
}

type coordinationService = Ydb_Coordination_V1.CoordinationServiceClient

// wiredCoordination is the coordination service over a gateway's wire.
type wiredCoordination struct {
	coordinationService
	w *wire
}

func (c *wiredCoordination) CreateNode(ctx context.Context, in *Ydb_Coordination.CreateNodeRequest, _ ...grpc.CallOption) (*Ydb_Coordination.CreateNodeResponse, error) {
	return invoke(ctx, c.w, c.w.conn().Coordination(), in, coordinationService.CreateNode)
}

func (c *wiredCoordination) Session(ctx context.Context, _ ...grpc.CallOption) (Ydb_Coordination_V1.CoordinationService_SessionClient, error) {
	return openWired[*Ydb_Coordination.SessionRequest, *Ydb_Coordination.SessionResponse](ctx, c.w,
		func(ctx context.Context) (Ydb_Coordination_V1.CoordinationService_SessionClient, error) {
			return c.w.conn().Coordination().Session(ctx)
		})
}
