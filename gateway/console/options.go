package console

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/depth"
	"sqsgate/gateway/operator"
	"sqsgate/internal/audit"
	"sqsgate/partition/writes"
)

// Options configures a Console. Gateway and Catalog are required.
type Options struct {
	Gateway Gateway
	// Catalog holds the queue definitions. The console only reads it.
	Catalog *catalog.Catalog
	// Checks holds the readiness checks, and Unserved reports unavailable queues. They match the admin port's
	// options Checks and Queues, and may be nil.
	Checks   map[string]admin.Check
	Unserved func() error
	// Disk describes the disk of the embedded server. It is called for every page, and is nil with a YDB cluster.
	Disk func() admin.Disk
	// WriteSpeedOff means that the topic server does not enforce the partitions' write quota.
	WriteSpeedOff bool
	// Token is the admin token. "" requires no sign-in.
	Token string
	// ReadOnly rejects all changes.
	ReadOnly bool
	// Endpoint is the URL of the SQS port, and Account the account in queue URLs. If the host is an
	// unspecified address, the console's own host name is shown instead. "" shows no queue URLs.
	Endpoint, Account string
	// Version is shown on the health page.
	Version string
	Audit   *audit.Log   // nil discards
	Logger  *slog.Logger // nil discards
}

// Gateway is the SQS server that the console shows. Its methods are safe for concurrent use, and
// return when their context ends.
type Gateway interface {
	admin.Queues
	counter
	// DeadLetterQueues returns the names that the redrive policies of queues and subscriptions target.
	DeadLetterQueues() map[string]bool
	// AgeAbove returns the age of a pending message that is older than limit, or 0 if there is none.
	AgeAbove(ctx context.Context, q *catalog.Queue, limit time.Duration) (time.Duration, error)
	// WatchReaders returns a new watch of the Topic API readers.
	WatchReaders() *depth.Watch
	// FIFORate returns the messages per second that a partition of a FIFO queue accepts.
	FIFORate() int
	// ARN returns the ARN of a queue, and NameOfARN the queue's name in an ARN, or "".
	ARN(name string) string
	NameOfARN(arn string) string
	TopicARN(name string) string
	// Call runs the SQS action record.Action with the parameters of the JSON protocol. It completes
	// the record and writes it to the audit log. A failed action returns an *api.Error.
	Call(r *http.Request, record audit.Event, params map[string]any) error
	// CallSNS runs the SNS action record.Action, whose name begins with "sns:". It writes the audit log as Call
	// does.
	CallSNS(r *http.Request, record audit.Event, params url.Values) error
	// DescribeWithoutConsumers is like Describe, but skips the calls that describe the topic's consumers.
	DescribeWithoutConsumers(ctx context.Context, name string) (*admin.Queue, error)
	// OtherOwners returns the names of the other gateways that own a queue or some of its shards.
	OtherOwners(q *catalog.Queue) []string
	// Send runs SendMessage as Call does, and Publish runs sns:Publish as CallSNS does. Both also return
	// whether the message was stored or dropped as a duplicate.
	Send(r *http.Request, record audit.Event, params map[string]any) (operator.SendOutcome, error)
	Publish(r *http.Request, record audit.Event, params url.Values) (operator.SendOutcome, error)
	// SetSubscription runs sns:SetSubscriptionAttributes as CallSNS does, but sets several attributes at once. No
	// message is then delivered with only some of them.
	SetSubscription(r *http.Request, record audit.Event, arn string, attributes map[string]string) error
	// Create runs CreateQueue as Call does, and reports whether it has created the topic. If needsTopic is set, a
	// missing topic is not created, and the error is catalog.ErrNotFound.
	Create(r *http.Request, record audit.Event, params map[string]any, needsTopic bool) (newTopic bool, err error)
}

// counter counts the messages of queues, and provides the send statistics of their topics. Counting neither starts a
// queue's consumer nor keeps it running.
type counter interface {
	// All iterates over the queues in order of name.
	All(yield func(*catalog.Queue) bool)
	// InUse reports whether this gateway has recently served requests for the queue.
	InUse(q *catalog.Queue) bool
	// Depth counts a queue's messages, and may call the topic server. LoadedDepth uses only memory, and returns false if
	// that is not enough.
	Depth(ctx context.Context, q *catalog.Queue) (consumer.Depth, error)
	LoadedDepth(ctx context.Context, q *catalog.Queue) (consumer.Depth, bool)
	// AllShardsOpen reports whether the whole queue is loaded on this gateway. It uses only memory.
	AllShardsOpen(q *catalog.Queue) bool
	// DepthIfOpen counts a queue's messages from memory and the topic's offsets. It returns false if it would have to read
	// messages.
	DepthIfOpen(ctx context.Context, q *catalog.Queue) (consumer.Depth, bool)
	// OwnWrites returns this gateway's send statistics, from memory.
	OwnWrites(q *catalog.Queue) writes.Report
	// DepthAndWrites returns a queue's message counts, and the send statistics of this gateway and of those that own the queue.
	DepthAndWrites(ctx context.Context, q *catalog.Queue) (consumer.Depth, []writes.Report, error)
	// LastThrottled returns when sends to a queue were last throttled, and whether a messages-per-second limit caused it.
	// It does no I/O, and knows of other gateways' sends only as of the last Depth call.
	LastThrottled(q *catalog.Queue) (at time.Time, byMessageRate bool)
	// TopicLoad asks the topic server for the partitions and the write rate of a queue's topic.
	TopicLoad(ctx context.Context, q *catalog.Queue) (catalog.TopicLoad, error)
}
