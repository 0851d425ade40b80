package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sqsgate/cluster"
	"sqsgate/config"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/homes"
	"sqsgate/gateway/peer"
	"sqsgate/members"
	"sqsgate/peers"
)

const (
	// peerConnections bounds the connections of other gateways; each has one.
	peerConnections = 1000
	// leaveWait bounds how long a gateway that stops waits to have left.
	leaveWait = 2 * time.Second
)

// several is what makes this process one of several gateways; nil where it is alone.
type several struct {
	lis     net.Listener
	address string // at which others reach it
	server  *peers.Server
	conns   *peers.Conns
	cluster *cluster.Cluster
	homes   *homes.Homes
	edge    *gateway.Server
	made    chan struct{} // closed when edge is set
	left    atomic.Bool
}

// listenPeers opens the port for other gateways, if there is to be one.
func (p *gatewayProcess) listenPeers(ctx context.Context) error {
	if !p.cfg.Several() {
		return nil
	}
	lis, err := listen(ctx, "peer-listen", p.cfg.Peer.Listen)
	if err != nil {
		return err
	}
	p.several = &several{lis: lis, address: p.cfg.Peer.AdvertisedAt(lis.Addr().String()), made: make(chan struct{})}
	return nil
}

// refuseToBeAlone fails where other gateways serve the database: one that does not know of them
// would take their queues away, and they would take them back. One of several gateways fails beside older ones.
func (p *gatewayProcess) refuseToBeAlone(ctx context.Context) error {
	if p.cfg.Embedded() {
		return nil
	}
	if p.cfg.Several() {
		return p.rejectOlderGateways(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	err := connected(ctx, p.conn)
	var others []members.Member
	if err == nil {
		others, err = cluster.Beating(ctx, p.conn.Topics(), p.conn.Database(), p.cfg.StateRoot)
	}
	if err != nil {
		p.log.Warn("whether other gateways serve the database is not known", slog.Any("error", err))
		return nil
	}
	if len(others) == 0 {
		return nil
	}
	var names []string
	for _, m := range others {
		names = append(names, m.Name)
	}
	return &config.Error{Key: "peer-listen", Err: fmt.Errorf("is needed: other gateways serve %s: %s", p.conn.Database(), strings.Join(names, ", "))}
}

// join makes the process one of several gateways.
func (p *gatewayProcess) join() (err error) {
	s := p.several
	if s == nil {
		return nil
	}
	name := p.cfg.Peer.Name
	if name == "" {
		name = s.address
	}
	o := peers.Options{
		Database: p.conn.Database(), StateRoot: p.cfg.StateRoot, Name: name,
		Min: gateway.PeerProtocolMin, Max: gateway.PeerProtocolMax,
		Secrets: p.cfg.Peer.Secrets(), Logger: p.log, Registerer: p.reg,
	}
	o.TLS = p.certs.peerTLS()
	if s.server, err = peers.NewServer(o, s.answer); err != nil {
		return fmt.Errorf("port for other gateways: %w", err)
	}
	if s.conns, err = peers.NewConns(o); err != nil {
		return fmt.Errorf("connections to other gateways: %w", err)
	}
	s.cluster, err = cluster.Start(cluster.Options{
		Topics: p.conn.Topics(), Scheme: p.conn.Scheme(), Database: p.conn.Database(), StateRoot: p.cfg.StateRoot,
		Name: name, Peer: s.address, Protocols: members.Protocols{Min: o.Min, Max: o.Max},
		After: p.catalog.Admitted(), Logger: p.log, Registerer: p.reg,
	})
	if err != nil {
		return err
	}
	release := func(queue string) []byte { return gateway.ReleaseRequest(queue, s.cluster.Next()) }
	s.homes = homes.New(s.cluster, s.conns, release, p.log, p.reg)
	return nil
}

// answer is the handler of the port; it waits for the gateway that is being made.
func (s *several) answer(ctx context.Context, name string, request []byte) ([]byte, error) {
	select {
	case <-s.made:
		return s.edge.PeerHandler(ctx, name, request)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// home is what the shared consumers go by.
func (s *several) home() consumer.Home {
	if s == nil {
		return nil
	}
	return s.homes
}

// router is what finds the homes of queues.
func (s *several) router() *homes.Homes {
	if s == nil {
		return nil
	}
	return s.homes
}

// serve serves the port with the gateway that was made.
func (s *several) serve(edge *gateway.Server) error {
	s.edge = edge
	close(s.made)
	table := peer.New(peer.Options{Port: "peers", Connections: peerConnections, GiveWay: true})
	return s.server.Serve(table.Listener(s.lis))
}

// await waits until the process is a member, for a while: a log that is out of reach must not
// keep it from telling so on /readyz.
func (s *several) await(ctx context.Context, log *slog.Logger) {
	if s == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	if err := s.cluster.Await(ctx); err != nil {
		log.Warn("serving before this gateway is one of several", slog.Any("error", err))
	}
}

// leave hands the queues over to the other gateways. False: there are none.
func (s *several) leave(log *slog.Logger) bool {
	if s == nil || s.cluster == nil {
		return false
	}
	if s.left.Load() {
		return true
	}
	list, self := s.cluster.Members()
	if !slices.ContainsFunc(list, func(m members.Member) bool { return m.ID != self }) {
		return false
	}
	s.left.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), leaveWait)
	defer cancel()
	if err := s.cluster.Leave(ctx); err != nil {
		log.Warn("the other gateways may not know that this one goes", slog.Any("error", err))
	}
	return true
}

// ready returns why queues of this gateway may not be served.
func (s *several) ready() error {
	if s.left.Load() {
		return nil // it goes, and serves through the others
	}
	return s.cluster.Ready()
}

// troubles names the gateways that cannot be reached.
func (s *several) troubles() error {
	if s == nil {
		return nil
	}
	list := s.homes.Troubles()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(list)) {
		errs = append(errs, fmt.Errorf("gateway %s cannot be reached: %w", name, list[name]))
	}
	return errors.Join(errs...)
}

// endServing refuses what other gateways ask, after what they have asked is done.
func (s *several) endServing(ctx context.Context) {
	if s == nil || s.server == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stopWait)
	defer cancel()
	s.server.Stop(ctx)
}

// close ends the rest, before the connection to the topics.
func (s *several) close() {
	if s == nil {
		return
	}
	if s.homes != nil {
		s.homes.Close()
	}
	if s.conns != nil {
		s.conns.Close()
	}
	if s.cluster != nil {
		if !s.left.Load() { // the last gateway has no other one to wait for
			ctx, cancel := context.WithTimeout(context.Background(), leaveWait)
			defer cancel()
			_ = s.cluster.Leave(ctx)
		}
		s.cluster.Close()
	}
	_ = s.lis.Close() // the server has closed it already
}
