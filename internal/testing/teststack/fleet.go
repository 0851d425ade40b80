package teststack

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway"
	"sqsgate/internal/clock"
	"sqsgate/internal/shard"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// FleetOptions says how a fleet differs from the default. The zero value is for a test in virtual time.
type FleetOptions struct {
	// TCP connects the gateways and their clients over loopback, for a test in real time. The fleet then has no links.
	TCP bool

	// Server is the topic server. If it is nil, the fleet starts one with the Latency and the Profile.
	Server  *testserver.Server
	Latency time.Duration
	Profile topicd.Profile

	// Gateway, Pool and Log apply to each gateway, as in [Options].
	Gateway func(*gateway.Options)
	Pool    func(*partition.Options)
	Log     *testcheck.Log

	// ReadQuota and Clock set those fields of each gateway's [consumer.Options].
	ReadQuota bool
	Clock     *clock.Clock

	// Tasks makes the gateways run move tasks and replays.
	Tasks bool
	// NoCooldown lets purges follow each other at once. Otherwise they must be a minute apart.
	NoCooldown bool
	// BeforeCall, if set, is called before each call over a gateway's link to the topic server.
	BeforeCall func()
}

// Fleet is several gateways that share one topic server. A change of its options applies to the gateways that start later.
type Fleet struct {
	FleetOptions
	T testing.TB

	// All has the gateways that were added and not killed.
	All []*FleetMember
	// Control injects faults into the topic server, and splits its partitions.
	Control *topicd.Control
	// Net connects the gateways, unless they use TCP.
	Net *Network
	// OnPeer, if set, sees each request from one gateway to another.
	OnPeer atomic.Pointer[PeerFilter]
}

// PeerFilter can fail a request before its recipient has seen it. To the sender, it has then had no response.
type PeerFilter func(to *FleetMember, from string, request []byte) error

// NewFleet starts a gateway for each name, and waits until they know of each other. All stop when the test ends.
func NewFleet(t testing.TB, opts FleetOptions, names ...string) *Fleet {
	t.Helper()
	if opts.Server == nil {
		opts.Server = testserver.Start(t, topicd.Options{Latency: opts.Latency, Profile: opts.Profile})
	}
	f := &Fleet{FleetOptions: opts, T: t, Control: opts.Server.Control}
	if !opts.TCP {
		f.Net = newNetwork()
	}

	for _, name := range names {
		f.Add(name)
	}
	f.AwaitMembers()
	return f
}

// RunFleet runs a test against the gateways a, b and c in virtual time.
func RunFleet(t *testing.T, test func(t *testing.T, f *Fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, NewFleet(t, FleetOptions{}, "a", "b", "c")) })
}

// Add starts a gateway, and appends it to [Fleet.All]. The others may not know of it before [Fleet.AwaitMembers].
func (f *Fleet) Add(name string) {
	f.T.Helper()
	if f.Tasks {
		f.All = append(f.All, f.StartWithTasks(name))
	} else {
		f.All = append(f.All, f.start(name, f.stackOptions()))
	}
}

// StartWithTasks starts a gateway that runs move tasks and replays. It does not append the gateway to [Fleet.All].
func (f *Fleet) StartWithTasks(name string) *FleetMember {
	f.T.Helper()
	m := f.start(name, f.stackOptions())
	m.RunTasks()
	return m
}

// AwaitMembers waits until all gateways know of each other.
func (f *Fleet) AwaitMembers() {
	f.T.Helper()
	testcheck.Eventually(f.T, 10*time.Second, "the gateways agree", func() bool {
		for _, m := range f.All {
			list, _ := m.Cluster.Members()
			if len(list) != len(f.All) {
				return false
			}
		}
		return true
	})
}

// Kill takes a gateway out of the fleet as kill -9 does.
func (f *Fleet) Kill(m *FleetMember) {
	f.T.Helper()
	m.Cluster.Close()
	m.ClosePeerPort()
	testcheck.Must(f.T, m.Conn.Close(context.Background()))
	for i, other := range f.All {
		if other == m {
			f.All = append(f.All[:i:i], f.All[i+1:]...)
			return
		}
	}
}

// Owner returns the owner of a queue, and the other gateways.
func (f *Fleet) Owner(name string) (home *FleetMember, others []*FleetMember) {
	f.T.Helper()
	at, _, _ := f.All[0].Cluster.Home("/local/" + name + "@ydb-sqs-consumer")
	for _, m := range f.All {
		if m.Name == at.Name {
			home = m
		} else {
			others = append(others, m)
		}
	}

	if home == nil {
		f.T.Fatalf("%s has no home", name)
	}
	return home, others
}

// ShardOwner returns the gateway that owns shard s of a queue with n shards.
func (f *Fleet) ShardOwner(name string, s, n int) *FleetMember {
	at, _, _ := f.All[0].Cluster.Home(shard.Name("/local/"+name+"@ydb-sqs-consumer", s, n))
	return f.All[slices.IndexFunc(f.All, func(m *FleetMember) bool { return m.Name == at.Name })]
}

// SubscriptionOwner returns the gateway that delivers an SNS topic to a queue, and the other one of a fleet of two.
func (f *Fleet) SubscriptionOwner(topic, queue string) (owner, other *FleetMember) {
	if f.All[0].SubscriptionStatus(topic, queue).Home == f.All[0].Name {
		return f.All[0], f.All[1]
	}
	return f.All[1], f.All[0]
}
