package forward

import (
	"time"

	"sqsgate/codec"
)

//go:generate go tool msgp -io=false -tests=false -unexported

// Operation is a request to the gateway that owns a queue. Kind determines which fields apply.
type Operation struct {
	Kind        uint8     `msg:"k"`
	Queue       string    `msg:"q"`
	Incarnation uint64    `msg:"i"`
	Shard       int       `msg:"z,omitempty"`
	View        int64     `msg:"v"`           // version of the sender's list of cluster members
	Relay       bool      `msg:"r,omitempty"` // the receiver must relay the operation to the queue owner
	Repeated    bool      `msg:"d,omitempty"` // an earlier attempt may have taken effect
	Wrote       []Written `msg:"w,omitempty"`
	// Stamp lets the receiver reject an attempt that arrives after its own retry.
	Stamp *Stamp `msg:"st,omitempty"`
	// Restore is the ID of the last restore that the sender knows of, or 0.
	Restore *uint64 `msg:"re,omitempty"`

	Max        int             `msg:"m,omitempty"`
	Visibility time.Duration   `msg:"t,omitempty"`
	Wait       time.Duration   `msg:"u,omitempty"`
	AttemptID  string          `msg:"a,omitempty"`
	Handles    []string        `msg:"h,omitempty"`
	Timeouts   []time.Duration `msg:"x,omitempty"` // of visibility changes
	Seen       bool            `msg:"s,omitempty"`
	Messages   []codec.Message `msg:"b,omitempty"`
	Target     uint64          `msg:"g,omitempty"`
	Only       uint64          `msg:"su,omitempty"` // the subscription to report on; an owner that ignores it reports on all
	Most       int             `msg:"n,omitempty"`
	Peek       *Peek           `msg:"p,omitempty"`
	Edit       *Edit           `msg:"ed,omitempty"`

	// Offsets passes the partitions' offsets for a move, a purge or a message count, which saves the owner a call to YDB.
	Offsets []Offsets `msg:"of,omitempty"`

	// Below restricts a count to the messages below the end offsets in Offsets. Whole says that Offsets has all
	// partitions of the shard.
	Below bool `msg:"be,omitempty"`
	Whole bool `msg:"wh,omitempty"`

	// Backlog applies to a request that waits until a shard has messages. The wait then also ends once the shard has
	// loaded its known backlog.
	//
	// If Wait is 0, Backlog instead reports that the client of a short poll has disconnected.
	Backlog bool `msg:"bl,omitempty"`

	// WholeSend, Part and Resent are the partition.WriteOptions of a send.
	WholeSend bool `msg:"ws,omitempty"`
	Part      bool `msg:"pa,omitempty"`
	Resent    bool `msg:"rs,omitempty"`

	// Depth asks for the queue's message counts and age. Kind and View are then set to a no-op (wait for catalog
	// position 0), so a gateway that does not know this field returns an empty response and raises no alert.
	Depth bool `msg:"e,omitempty"`
}

// Stamp identifies one attempt of a forwarded operation. It lets the queue's owner reject a delayed attempt whose
// retry may already have run.
type Stamp struct {
	Sender     uint64 `msg:"s"` // identifies a process
	Operation  uint64 `msg:"o"` // is the same in all attempts
	Generation uint64 `msg:"g"` // rises when the sender has lost a response
	Term       uint64 `msg:"t"` // is chosen by the owner at each membership change
}

// Offsets is the wire form of consumer.Offsets, with the shard of the partition.
type Offsets struct {
	Shard     int   `msg:"z,omitempty"`
	Partition int64 `msg:"p"`
	Start     int64 `msg:"s"`
	End       int64 `msg:"e"`
	Committed int64 `msg:"c"`
}

// FirstUncommitted returns the first offset that the topic still has and the consumer has not committed.
func (o Offsets) FirstUncommitted() int64 { return max(o.Start, o.Committed) }

// Peek is the wire form of consumer.PeekRequest, with the number of bytes to show of each body.
type Peek struct {
	Partition    int64  `msg:"p"`
	Offset       int64  `msg:"o"`
	OnePartition bool   `msg:"n"`
	State        uint8  `msg:"s"`
	Group        string `msg:"g"`
	Blocking     bool   `msg:"b"`
	Max          int    `msg:"m"`
	BodyLimit    int    `msg:"l"`

	// Gateways of protocol 3 ignore these fields.
	Selection Selection `msg:"e"`
	Newest    bool      `msg:"w,omitempty"`
	Share     int       `msg:"h,omitempty"`

	// Ranked asks for the messages that block FIFO groups, highest receive count first; see consumer.Consumer.Rank.
	// CountOnly limits the result to positions and receive counts.
	Ranked    bool `msg:"r,omitempty"`
	CountOnly bool `msg:"c,omitempty"`
}

// Selection is the wire form of admin.Selection.
type Selection struct {
	Contains   string `msg:"c,omitempty"`
	Filter     string `msg:"f,omitempty"`
	ID         string `msg:"i,omitempty"`
	Attributes string `msg:"a,omitempty"`
	Since      int64  `msg:"s,omitempty"`
	Until      int64  `msg:"u,omitempty"`
}

// Edit is an operator's request to delete, redrive or release selected messages of a partition;
// see consumer.Queue.Edit.
type Edit struct {
	Action    string `msg:"a"` // the Name of an operator.Action
	Partition int64  `msg:"p"`
	Picks     []Pick `msg:"m"`
}

// Pick identifies one message of an Edit. It is the wire form of lease.Pick.
type Pick struct {
	Offset   int64  `msg:"o"`
	Receives uint32 `msg:"r,omitempty"`
	Target   uint64 `msg:"t,omitempty"`
}

// Written is the position of the latest acknowledged write that the forwarding gateway has made to a partition.
type Written struct {
	Partition int64 `msg:"p"`
	Offset    int64 `msg:"o"`
}

// Outcome is the result of an Operation.
type Outcome struct {
	Elsewhere bool       `msg:"e,omitempty"` // the gateway does not own the queue
	Err       *Error     `msg:"f,omitempty"`
	Errs      []*Error   `msg:"l,omitempty"`
	Received  []Received `msg:"m,omitempty"`
	Visible   int64      `msg:"a,omitempty"`
	InFlight  int64      `msg:"b,omitempty"`
	Delayed   int64      `msg:"c,omitempty"`
	Oldest    time.Time  `msg:"o,omitempty"` // see consumer.Depth
	Written   int64      `msg:"w,omitempty"` // see consumer.Depth
	Sent      []Sent     `msg:"s,omitempty"`
	Moved     int        `msg:"n,omitempty"`
	// Peeked is a JSON result in the style of the admin API: a page of peeked messages, the status of an SNS topic, or
	// the write statistics for an Operation.Depth request.
	Peeked []byte `msg:"p,omitempty,zerocopy"`
	// Catalog is how far the responding gateway has read the catalog log. It is set if the queue no longer exists
	// there.
	Catalog int64 `msg:"v,omitempty"`
	// Pending has two uses. After an empty short poll of a shard, or a wait with Operation.Backlog, it means that
	// another receive may find a message. In an SNS status report, it means that the subscription has not yet processed
	// all published messages.
	Pending bool `msg:"pe,omitempty"`
	// Term is set if the attempt was rejected as stale. The sender must put this value into Stamp.Term when it retries.
	Term uint64 `msg:"t,omitempty"`
	// ThrottledAgo is the time since a partition's limit last rejected or delayed sends at the responding gateway, or
	// 0. ByMessageRate means that the limit was on messages per second. Both are set in response to Operation.Depth.
	ThrottledAgo  time.Duration `msg:"ta,omitempty"`
	ByMessageRate bool          `msg:"tm,omitempty"`
}

// Sent is the result of one FIFO message.
type Sent struct {
	MessageID      string `msg:"i,omitempty"`
	SequenceNumber string `msg:"s,omitempty"`
	Err            *Error `msg:"e,omitempty"`
	// Partition holds the message, and End is the offset after it. End is 0 if the owner does not report the
	// position.
	Partition int64 `msg:"p,omitempty"`
	End       int64 `msg:"n,omitempty"`
}

// Received is the wire form of consumer.Received.
type Received struct {
	Handle        string       `msg:"h"`
	Partition     int64        `msg:"p"`
	Offset        int64        `msg:"o"`
	Written       int64        `msg:"w"` // ms
	FirstReceived int64        `msg:"f"` // ms
	ReceiveCount  int          `msg:"c"`
	PauseCount    int          `msg:"pc,omitempty"`
	Record        codec.Record `msg:"r"`
}

// Error is the wire form of an error. Of is the code of its sentinel error.
type Error struct {
	Of   int    `msg:"o"`
	Text string `msg:"t"`

	// Class and Details are the result of broker.Classify. They are omitted if Of implies them.
	Class   *uint8   `msg:"c,omitempty"`
	Details []string `msg:"d,omitempty"`
}

// The types below define the wire names of the codec types' fields. A change to a codec type does
// not compile until it is repeated here.

//msgp:replace codec.Record with:record
//msgp:replace codec.Item with:item
//msgp:replace codec.Message with:message
//msgp:replace codec.Attribute with:attribute

type record struct {
	Codec      int32        `msg:"c"`
	Data       []byte       `msg:"d,zerocopy"`
	Metadata   []codec.Item `msg:"m,omitempty"`
	ProducerID string       `msg:"p"`
}

type item struct {
	Key   string `msg:"k"`
	Value []byte `msg:"v"`
}

type message struct {
	Body                 []byte            `msg:"b"`
	Attributes           []codec.Attribute `msg:"a,omitempty"`
	GroupID              string            `msg:"g"`
	DeduplicationID      string            `msg:"d"`
	PrivateDeduplication bool              `msg:"p"`
	Deduplicated         bool              `msg:"-"` // never set on a send
	DelaySeconds         int               `msg:"l"`
	TraceHeader          string            `msg:"t,omitempty"`
	SenderID             string            `msg:"s,omitempty"`

	// A message that a client sends has none of these fields.
	MessageID           string `msg:"-"`
	SentMillis          int64  `msg:"-"`
	DeadLetterSource    string `msg:"-"`
	ReceiveCount        int    `msg:"-"`
	FirstReceivedMillis int64  `msg:"-"`
	BodyEncoding        string `msg:"-"`
}

type attribute struct {
	Name     string `msg:"n"`
	DataType string `msg:"t"`
	Value    []byte `msg:"v"`
}
