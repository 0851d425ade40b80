package request

import (
	"sqsgate/gateway/wire"
	"sqsgate/internal/tracing"
)

// Event is what the log, the audit log, the metrics and the trace record of a request, beside its [auth.Request].
type Event struct {
	RequestID string
	Format    wire.Format
	Queue     string
	Topic     string // the SNS topic that was asked for, which may not exist
	Principal string // the signer; "" without authentication, or until the signature is verified
	Target    string // for the audit log: the queue or topic that was asked for, which may not exist
	Endpoint  string // for the audit log: the ARN of a subscription's queue, unless Call.Change has it
	Status    int
	Code      string // the error code; "" on success
	Cause     error
	Unsent    error // why the response could not be written
	Written   int   // response bytes that were written
	BytesIn   int
	BytesOut  int
	Messages  int // sent, received, deleted or changed

	// ClientGone marks a receive that failed only because its client did not wait for it.
	ClientGone bool

	Trace *tracing.Request // nil if tracing is off
}
