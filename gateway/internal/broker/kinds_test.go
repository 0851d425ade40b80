package broker

import (
	"errors"
	"log/slog"
	"math"
	"slices"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/homes"
	"sqsgate/gateway/internal/operator"
	"sqsgate/internal/format"
	"sqsgate/members"
)

// The linter finds a kind without a row. This test finds a row that is incomplete.
func TestEveryKindIsDescribed(t *testing.T) {
	t.Parallel()
	var names []string
	for number := 1; number <= math.MaxUint8; number++ {
		k := kind(number)
		d := k.describe()
		if d.name == "" {
			if checkOperation(&forward.Operation{Kind: uint8(k)}) == nil || d.run != nil || d.notify != nil {
				t.Errorf("kind %d has no name, but can run", number)
			}
			continue
		}
		if number != len(names)+1 {
			t.Errorf("kind %d has no row", number-1)
		}
		if slices.Contains(names, d.name) {
			t.Errorf("two kinds are named %s", k)
		}
		names = append(names, d.name)
		if d.level < format.Peers || d.level > format.Latest {
			t.Errorf("%s has level %d", k, d.level)
		}
		if d.opens == 0 {
			t.Errorf("%s does not say whether it loads its queue", k)
		}
		if d.retry == 0 {
			t.Errorf("%s has no retry rule", k)
		}
		if d.late == 0 {
			t.Errorf("%s has no rule for a late attempt", k)
		}
		if d.late != lateRejected && d.retry != retryUnchanged {
			t.Errorf("%s is not idempotent, so a late attempt must be rejected", k)
		}
		if d.late == lateRejected && d.notify != nil {
			t.Errorf("%s has no response, so it cannot carry a stamp", k)
		}
		if (d.run == nil) == (d.notify == nil) {
			t.Errorf("%s must have either run or notify", k)
		}
		if d.notify != nil && d.level > format.Oldest {
			t.Errorf("%s is sent to all gateways without passing Broker.permit, but has level %d", k, d.level)
		}
		pinned := slices.ContainsFunc(goldenExchanges(), func(e exchange) bool { return e.op.kind == k })
		if d.run != nil && !pinned {
			t.Errorf("goldenExchanges lacks %s", k)
		}
	}
}

// A gateway of level 3 must get all that it understands, and nothing else.
func TestLevelsOfOperations(t *testing.T) {
	t.Parallel()
	later := []string{"search", "report", "report of progress", "report of a denial", "watch", "watch of a backlog", "repeat", "edit: delete", "edit: redrive", "edit: release", "release rejected"}
	whole := new(Queue)
	shard := &Queue{spec: consumer.Spec{Shard: 1}}
	for _, e := range goldenExchanges() {
		if got := e.op.level(whole); (got > format.Settings) != slices.Contains(later, e.name) {
			t.Errorf("%s needs level %d", e.name, got)
		}
		want := format.Cursors
		if e.op.kind == opReleaseRejected {
			want = format.DefaultGroups
		}
		if got := e.op.level(shard); got != want {
			t.Errorf("%s needs level %d at a shard", e.name, got)
		}
	}
	for _, test := range []struct {
		peek forward.Peek
		want format.Level
	}{
		{forward.Peek{Group: "g", State: uint8(lease.StateDelayed), Share: 8}, format.Settings},
		{forward.Peek{Newest: true}, format.Cursors},
		{forward.Peek{Selection: forward.Selection{Until: 1}}, format.Cursors},
		{forward.Peek{State: uint8(lease.StateDeleted)}, format.Cursors},
	} {
		op := operation{kind: opPeek, peek: &test.peek}
		if got := op.level(whole); got != test.want {
			t.Errorf("%+v needs level %d, want %d", test.peek, got, test.want)
		}
	}
}

// remoteCluster has one other gateway, which owns every queue.
type remoteCluster struct{ idleCluster }

func (remoteCluster) Home(string) (home members.Member, here, ok bool) {
	return members.Member{Name: "owner", Peer: "owner"}, false, true
}

// idleConns has no Do, so sending a request panics.
type idleConns struct{ homes.Conns }

func (idleConns) Trouble(string) error { return nil }
func (idleConns) Keep([]string)        {}

func TestLowLevelRefusesLaterOperations(t *testing.T) {
	t.Parallel()
	queues, err := catalog.New(catalog.Options{
		Topics: Ydb_Topic_V1.NewTopicServiceClient(nil), Scheme: Ydb_Scheme_V1.NewSchemeServiceClient(nil), Database: "/local",
		Level: func() format.Level { return format.Settings },
	})
	if err != nil {
		t.Fatal(err)
	}
	owners := homes.New(remoteCluster{}, idleConns{}, nil, slog.New(slog.DiscardHandler), nil)
	defer owners.Close()
	b := &Broker{Backend: &Backend{Catalog: queues, Homes: owners}}
	q := new(Queue)

	forwarded := b.dispatch(t.Context(), q, &operation{kind: opRepeat})
	if class, _ := Classify(forwarded.err); !errors.Is(forwarded.err, ErrNotUpgraded) || class != Unavailable {
		t.Errorf("a repeat ends with %v, of class %d", forwarded.err, class)
	}
	if _, err := b.Peek(t.Context(), q, forward.Peek{Newest: true}, nil); !errors.Is(err, ErrNotUpgraded) {
		t.Errorf("a peek at the newest messages ends with %v", err)
	}
	if _, err := b.Edit(t.Context(), q, operator.Actions()[0], nil, nil); !errors.Is(err, ErrNotUpgraded) {
		t.Errorf("an edit ends with %v", err)
	}
}

// These retries end before they reach the consumer, which the broker here does not have.
func TestRetriesInDoubt(t *testing.T) {
	t.Parallel()
	for _, k := range []kind{opMove, opReturn} {
		o := new(Broker).perform(t.Context(), new(Queue), &operation{kind: k, repeated: true})
		if !errors.Is(o.err, consumer.ErrInDoubt) {
			t.Errorf("a repeated %s ends with %v", k, o.err)
		}
	}
	for _, op := range []operation{{kind: opMove}, {kind: opReturn}, {kind: opReturn, repeated: true, seen: true}} {
		if op.kind.describe().retry.rejects(&op) {
			t.Errorf("%+v is rejected", op)
		}
	}
}
