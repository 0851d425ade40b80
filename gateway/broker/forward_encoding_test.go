package broker

import (
	"errors"
	"reflect"
	"runtime"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/broker/homes"
)

// Any input from another gateway decodes to a valid operation or is rejected.
func FuzzOperation(f *testing.F) {
	for _, w := range []forward.Operation{
		{Kind: uint8(opReceive), Queue: "q", Max: 10, Visibility: time.Minute, Wait: time.Second, AttemptID: "a"},
		{Kind: uint8(opVisibility), Queue: "q", Handles: []string{"h"}, Timeouts: []time.Duration{time.Second}},
		{Kind: uint8(opSend), Queue: "q.fifo", Wrote: []forward.Written{{Partition: 1, Offset: 2}}, Messages: []codec.Message{{Body: []byte("b"), GroupID: "g", DelaySeconds: -1}}},
		{Kind: uint8(opPeek), Queue: "q", Peek: &forward.Peek{Group: "g", Max: 1, BodyLimit: 1}},
		{Kind: uint8(opHandOff), Queue: "/local/q@c", View: 7},
	} {
		f.Add(encoded(&w))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		w, err := decodeOperation(data)
		if err != nil {
			return
		}
		op := operationOf(w)
		if err := checkOperation(w); err != nil || op.kind.String() == "" || len(op.changes) > 10 || len(op.messages) > 10 {
			t.Errorf("%v: %+v", err, op)
		}
	})
}

// A list whose declared length exceeds the input allocates no memory.
func TestAnnouncedLists(t *testing.T) {
	t.Parallel()
	data := encoded(&forward.Operation{Kind: uint8(opSend), Queue: "q.fifo"})
	data[0]++                                                    // one more member of the map:
	data = append(data, 0xa1, 'b', 0xdd, 0x7f, 0xff, 0xff, 0xff) // messages, 2^31 of them
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 10 {
		if _, err := decodeOperation(data); err == nil {
			t.Fatal("it is taken for an operation")
		}
	}
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > 64<<20 { // parallel tests allocate too
		t.Errorf("%d bytes were allocated", took)
	}
}

// A response with the wrong number of results is rejected.
func TestResponsesThatDoNotFit(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		op       operation
		response forward.Outcome
	}{
		"an error too many":     {operation{kind: opDelete, handles: []string{"a"}}, forward.Outcome{Errs: []*forward.Error{nil, nil}}},
		"an error too few":      {operation{kind: opDelete, handles: []string{"a", "b"}}, forward.Outcome{Errs: []*forward.Error{nil}}},
		"nothing of a send":     {operation{kind: opSend, messages: make([]codec.Message, 1)}, forward.Outcome{}},
		"more than was sent":    {operation{kind: opSend, messages: make([]codec.Message, 1)}, forward.Outcome{Sent: make([]forward.Sent, 2)}},
		"more than was wanted":  {operation{kind: opReceive, receive: consumer.ReceiveRequest{Max: 1}}, forward.Outcome{Received: make([]forward.Received, 2)}},
		"a message of a delete": {operation{kind: opDelete, handles: []string{"a"}}, forward.Outcome{Errs: []*forward.Error{nil}, Received: make([]forward.Received, 1)}},
		"a message without id":  {operation{kind: opSend, messages: make([]codec.Message, 1)}, forward.Outcome{Sent: make([]forward.Sent, 1)}},
	} {
		data, err := test.response.MarshalMsg(nil)
		if err != nil {
			t.Fatal(err)
		}
		a := attempt{op: test.op}
		if o, err := a.decode(data); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
	}
}

// Every field that a client sets on a FIFO message reaches the queue owner.
func TestMessageIsForwardedWhole(t *testing.T) {
	t.Parallel()
	sent := codec.Message{
		Body: []byte("body"), Attributes: []codec.Attribute{{Name: "a", DataType: "Binary", Value: []byte{0}}},
		GroupID: "group", DeduplicationID: "id", DelaySeconds: -1, SenderID: "sender", TraceHeader: "trace",
	}
	want := &forward.Operation{Kind: uint8(opSend), Queue: "q.fifo", Messages: []codec.Message{sent}}
	if got, err := decodeOperation(encoded(want)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
}

func TestOperationThatWasNotRunIsSentElsewhere(t *testing.T) {
	t.Parallel()
	purge := attempt{op: operation{kind: opPurge}}
	if _, err := purge.decode(marshalOutcome(t, &forward.Outcome{Elsewhere: true})); !errors.Is(err, homes.ErrElsewhere) {
		t.Errorf("a purge that its recipient has not run ends with %v", err)
	}
}
