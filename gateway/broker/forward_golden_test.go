package broker

import (
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/cluster/members"
	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/broker/homes"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/partition/writes"
)

// goldenFile has what released gateways exchange. Each line is a name, a tab and the bytes in hex. Lines
// may be added, but never changed, so no flag rewrites the file.
const goldenFile = "testdata/peer_encoding.txt"

// wantGolden compares data with the line of the given name.
func wantGolden(t *testing.T, name string, data []byte) {
	t.Helper()
	file, err := os.ReadFile(goldenFile)
	if err != nil {
		t.Fatal(err)
	}
	line := name + "\t" + hex.EncodeToString(data) + "\n"
	if !strings.Contains("\n"+string(file), "\n"+line) {
		t.Errorf("%s lacks this line:\n%sIts bytes are %q", goldenFile, line, data)
	}
}

// idleCluster is a view of the members that never changes.
type idleCluster struct{ homes.Cluster }

func (idleCluster) Version() int64           { return 7 }
func (idleCluster) Changed() <-chan struct{} { return nil }
func (idleCluster) Others() []members.Member { return nil }

// exchange is an operation and the owner's response to it.
type exchange struct {
	name     string
	op       operation
	response outcome
}

func goldenExchanges() []exchange {
	at := time.UnixMilli(1_700_000_000_123)
	receive := consumer.ReceiveRequest{Max: 10, Visibility: time.Minute, Wait: time.Second, AttemptID: "attempt"}
	received := outcome{received: []consumer.Received{{
		Handle: "handle", Partition: 1, Offset: 2, Written: at, FirstReceived: at.Add(time.Second), ReceiveCount: 3,
		Record: codec.Record{Codec: 1, Data: []byte("body"), Metadata: []codec.Item{{Key: "key", Value: []byte("value")}}, ProducerID: "producer"},
	}}}
	handles := []string{"a", "b"}
	oneFailed := outcome{errs: []error{nil, consumer.ErrHandle}}
	counts := consumer.Counts{Visible: 1, InFlight: 2, Delayed: 3}
	sent := codec.Message{
		Body: []byte("body"), Attributes: []codec.Attribute{{Name: "name", DataType: "String", Value: []byte("value")}},
		GroupID: "group", DeduplicationID: "id", DelaySeconds: -1, TraceHeader: "trace", SenderID: "sender",
	}
	shown := operator.Message{
		ID: "id", Partition: 1, Offset: 2, State: operator.StateInFlight, Moving: true,
		Sent: 3, FirstReceived: 4, VisibleAt: 5, Arrived: 6, ReceiveCount: 7,
		Group: "group", DeduplicationID: "deduplication", SenderID: "sender", TraceHeader: "trace",
		DeadLetterSource: "source", DeadLetterSubscription: "subscription", DeadLetterReason: "reason",
		Attributes: []operator.MessageAttribute{{Name: "name", Type: "String", Value: "value", Truncated: true}},
		Body:       operator.Body{Text: "<text>", Binary: []byte{0xff}, Size: 8, StoredSize: 9, Truncated: true, Encoding: "gzip", LastError: "trouble"},
	}
	page := &Page{
		Entries: []PageEntry{{Message: shown, Waiting: 10, Receives: 11}, {}},
		Next:    &consumer.Position{Partition: 12, Offset: 13}, Scanned: 14, Horizon: 15,
	}
	search := &forward.Peek{
		Partition: 1, Offset: 2, OnePartition: true, State: 3, Group: "group", Blocking: true, Max: 4, BodyLimit: 5, Newest: true, Share: 6,
		Selection: forward.Selection{Contains: "text", Filter: "{}", ID: "id", Attributes: "a=b", Since: 7, Until: 8},
	}
	report := &topics.Report{
		Statuses: map[uint64]*fanout.Status{
			5: {Outcomes: map[string]int64{"delivered": 1}, LastRejection: "rejection", Failure: "failure", Lag: 2, Oldest: at.UTC()},
		},
		LagError: "error", Wrote: map[int64]int64{3: 4},
	}
	progress := &topics.Progress{Next: map[uint64]map[int64]int64{5: {6: 7}}, Failure: "failure"}
	saved := &topics.Progress{Next: progress.Next, Failure: "failure", Saved: map[int64]int64{6: 4}}
	denied := map[uint64]*fanout.Status{5: {Failure: "denied", Temporary: true}}
	diskFull := map[uint64]*fanout.Status{5: {Failure: "full", Temporary: true, DiskFull: true}}
	edit := func(action string, target uint64) operation {
		picks := []forward.Pick{{Offset: 2, Receives: 3, Target: target}}
		return operation{kind: opEdit, edit: &forward.Edit{Action: action, Partition: 1, Picks: picks}}
	}
	stamp := &forward.Stamp{Sender: 1, Operation: 2, Generation: 3, Term: 4}
	offsets := []forward.Offsets{{Shard: 1, Partition: 2, Start: 3, End: 5, Committed: 4}}
	written := &writes.Report{
		Process: 1, Totals: writes.Totals{Messages: 2, Bytes: 3, Rejected: 4}, Layout: writes.Layout{Active: 5, LastID: 6, WriteSpeed: 7},
	}
	ranking := &forward.Peek{Blocking: true, Max: 1, BodyLimit: 1, Ranked: true, CountOnly: true}
	withMetadata := operator.Message{
		Producer: "producer", Metadata: []operator.MetadataItem{{Key: "key", Value: "/w==", Base64: true}}, MetadataOmitted: 1,
	}
	copies := &Page{Entries: []PageEntry{{Message: withMetadata, MaybeMoved: true, Replayed: true}}}
	oversized := &Page{Entries: []PageEntry{{Message: operator.Message{TooLarge: true}}}}
	waiting := &Page{Entries: []PageEntry{{Message: operator.Message{Stalled: true, Rejected: true}}}}
	paused := &Page{Entries: []PageEntry{{Message: operator.Message{Paused: true, PauseCount: 1}}}}
	resumed := outcome{received: slices.Clone(received.received)}
	resumed.received[0].PauseCount = 1
	private := sent
	private.PrivateDeduplication = true

	return []exchange{
		{"receive", operation{kind: opReceive, receive: receive}, received},
		{"long poll", operation{kind: opReceive, receive: receive, longPoll: true}, outcome{}},
		{"delete", operation{kind: opDelete, handles: handles}, oneFailed},
		{"visibility", operation{kind: opVisibility, changes: []consumer.VisibilityChange{{Handle: "a", Timeout: time.Second}, {Handle: "b"}}}, oneFailed},
		{"return", operation{kind: opReturn, handles: handles, seen: true}, oneFailed},
		{"purge", operation{kind: opPurge, repeated: true}, outcome{err: ErrPurged}},
		{"counts", operation{kind: opCounts}, outcome{depth: consumer.Depth{Counts: counts}}},
		{"depth", operation{kind: opDepth}, outcome{depth: consumer.Depth{Counts: counts, Oldest: at, Written: 4}}},
		{"depth of a throttled queue", operation{kind: opDepth}, outcome{throttledAgo: time.Second, byMessageRate: true}},
		{"depth with writes", operation{kind: opDepth}, outcome{writes: written}},
		{"send", operation{kind: opSend, messages: []codec.Message{sent, sent}}, outcome{sent: []Sent{{MessageID: "id", SequenceNumber: "1"}, {Err: consumer.ErrThrottled}}}},
		{"send with a private deduplication ID", operation{kind: opSend, messages: []codec.Message{private}}, outcome{sent: []Sent{{MessageID: "id"}}}},
		{"send with position", operation{kind: opSend, messages: []codec.Message{sent}}, outcome{sent: []Sent{{MessageID: "id", SequenceNumber: "1", partition: 2, end: 3}}}},
		{"resent batch", operation{kind: opSend, messages: []codec.Message{sent}, writeOptions: partition.WriteOptions{Whole: true, Part: true, Resent: true}}, outcome{sent: []Sent{{Err: partition.ErrThrottled}}}},
		{"bounded move", operation{kind: opMove, target: 5, maxMessages: 6, offsets: offsets, belowEnds: true}, outcome{moved: 4, err: consumer.ErrInDoubt}},
		{"peek", operation{kind: opPeek, peek: &forward.Peek{Max: 1, BodyLimit: 1}}, outcome{peeked: &Page{}}},
		{"peek at a copy with metadata", operation{kind: opPeek, peek: &forward.Peek{Max: 1, BodyLimit: 1}}, outcome{peeked: copies}},
		{"peek at an oversized message", operation{kind: opPeek, peek: &forward.Peek{Max: 1, BodyLimit: 1}}, outcome{peeked: oversized}},
		{"peek at a waiting dead letter", operation{kind: opPeek, peek: &forward.Peek{Max: 1, BodyLimit: 1}}, outcome{peeked: waiting}},
		{"peek at a paused message", operation{kind: opPeek, peek: &forward.Peek{Max: 1, BodyLimit: 1}}, outcome{peeked: paused}},
		{"receive after a pause", operation{kind: opReceive, receive: receive}, resumed},
		{"incomplete ranking", operation{kind: opPeek, peek: ranking}, outcome{peeked: &Page{Incomplete: true, Counted: true}}},
		{"search", operation{kind: opPeek, peek: search}, outcome{peeked: page}},
		{"search with its cost", operation{kind: opPeek, peek: search}, outcome{peeked: &Page{Scanned: 1, Bytes: 2}}},
		{"search with unreadable bodies", operation{kind: opPeek, peek: search}, outcome{peeked: &Page{Unreadable: []consumer.Position{{Partition: 1, Offset: 2}}}}},
		{"report", operation{kind: opReport, target: 5}, outcome{report: report}},
		{"report of progress", operation{kind: opReport}, outcome{report: &topics.Report{Progress: progress}}},
		{"report on one subscription", operation{kind: opReport, only: 5}, outcome{report: &topics.Report{Progress: progress}}},
		{"report of saved cursors", operation{kind: opReport, only: 5}, outcome{report: &topics.Report{Progress: saved}}},
		{"report of a denial", operation{kind: opReport}, outcome{report: &topics.Report{Statuses: denied}}},
		{"report of a full disk", operation{kind: opReport}, outcome{report: &topics.Report{Statuses: diskFull}}},
		{"report of owed messages", operation{kind: opReport, target: 5}, outcome{report: &topics.Report{Owed: 6}}},
		{"watch", operation{kind: opWatch, receive: consumer.ReceiveRequest{Wait: time.Second}}, outcome{}},
		{"watch of a backlog", operation{kind: opWatch, backlog: true, receive: consumer.ReceiveRequest{Wait: time.Second}}, outcome{pending: true}},
		{"repeat", operation{kind: opRepeat, receive: receive}, received},
		{"stamped purge", operation{kind: opPurge, stamp: stamp, offsets: offsets}, outcome{err: consumer.ErrMoved, term: 5}},
		{"count below ends", operation{kind: opCounts, offsets: offsets, belowEnds: true, allPartitions: true}, outcome{}},
		{"count without a restore", operation{kind: opCounts, restore: new(uint64(0))}, outcome{}},
		{"count after a restore", operation{kind: opCounts, restore: new(uint64(5))}, outcome{}},
		{"release rejected", operation{kind: opReleaseRejected}, outcome{}},
		{"edit: delete", edit("delete", 0), outcome{moved: 1}},
		{"edit: redrive", edit("redrive", 1<<40), outcome{moved: 1}},
		{"edit: release", edit("release", 0), outcome{moved: 1}},
	}
}

// goldenSender returns a gateway that has recently sent to a queue and published to it.
func goldenSender(t *testing.T) (*Broker, *Queue) {
	t.Helper()
	b := &Broker{Homes: homes.New(idleCluster{}, nil, nil, slog.New(slog.DiscardHandler), nil)}
	t.Cleanup(b.Homes.Close)
	q := &Queue{Queue: catalog.Queue{Name: "q", Topic: "/local/q", Incarnation: 9}}
	b.recent.note(q.topicKey, 1, 100)
	b.published.note(q.asSNSTopic(), 2, 200)
	return b, q
}

func TestGoldenOperations(t *testing.T) {
	t.Parallel()
	for _, e := range goldenExchanges() {
		b, q := goldenSender(t)
		data, err := b.encodeOperation(q, &e.op, false)
		if err != nil {
			t.Fatalf("%s: %v", e.name, err)
		}
		wantGolden(t, "operation "+e.name+" ("+e.op.kind.String()+")", data)

		w, err := decodeOperation(data)
		if err != nil {
			t.Fatalf("%s: %v", e.name, err)
		}
		want := e.op
		want.longPoll = false // Only the sender knows it.
		if want.kind == opReport {
			want.published = b.published.of(q.asSNSTopic())
		}
		if got := operationOf(w); !reflect.DeepEqual(*got, want) {
			t.Errorf("%s arrives as %+v, want %+v", e.name, *got, want)
		}
	}

	b, q := goldenSender(t)
	q.spec.Shard = 3
	data, err := b.encodeOperation(q, &operation{kind: opCounts}, true)
	if err != nil {
		t.Fatal(err)
	}
	wantGolden(t, "operation relayed to a shard", data)
	wantGolden(t, "operation hand-off ("+opHandOff.String()+")", HandOffRequest("/local/q@c", 7))
	wantGolden(t, "operation catalog ("+opCatalog.String()+")", encoded(&forward.Operation{Kind: uint8(opCatalog), View: 7}))
}

func marshalOutcome(t *testing.T, w *forward.Outcome) []byte {
	t.Helper()
	data, err := w.MarshalMsg(nil)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestGoldenResponses(t *testing.T) {
	t.Parallel()
	for _, e := range goldenExchanges() {
		data := marshalOutcome(t, e.response.wire())
		wantGolden(t, "response "+e.name, data)

		a := attempt{op: e.op}
		got, err := a.decode(data)
		if err != nil || !reflect.DeepEqual(got, e.response) {
			t.Errorf("the response to %s arrives as %+v, %v; want %+v", e.name, got, err, e.response)
		}
	}
	wantGolden(t, "response elsewhere", marshalOutcome(t, &forward.Outcome{Elsewhere: true}))
	wantGolden(t, "response pending", marshalOutcome(t, (&outcome{pending: true}).wire()))
	wantGolden(t, "response gone", marshalOutcome(t, &forward.Outcome{Err: encodeError(consumer.ErrQueueGone), Catalog: 5}))
}

func TestGoldenErrors(t *testing.T) {
	t.Parallel()
	errs := []error{
		consumer.ErrUnavailable,
		&consumer.UnmovableError{Reason: errors.New("reason")},
		&ydb.Error{Code: Ydb.StatusIds_OVERLOADED, Issues: "Disk is full: messages are rejected"},
	}
	for _, row := range errorTable {
		if row.code != 0 {
			errs = append(errs, row.sentinel)
		}
	}
	for _, err := range errs {
		o := outcome{err: err}
		w := o.wire()
		wantGolden(t, fmt.Sprintf("error %d", w.Err.Of), marshalOutcome(t, w))
	}

	// The texts of these errors may change, so the golden lines omit them.
	wantWithoutText := func(name string, err error) {
		e := encodeError(err)
		e.Text = ""
		wantGolden(t, name, marshalOutcome(t, &forward.Outcome{Err: e}))
	}
	for class, example := range errorOfEachClass() {
		wantWithoutText(fmt.Sprintf("error of class %d", class), example)
	}
}
