package gateway

import (
	"cmp"

	"sqsgate/gateway/api"
	"sqsgate/gateway/apierr"
	"sqsgate/gateway/request"
	"sqsgate/internal/tracing"
)

// finishTrace hands a finished request to the tracer.
func (s *Server) finishTrace(c *request.Call) {
	s.opts.Tracer.Finish(c.Event.Trace, tracing.Result{
		Action: c.Action, Queue: cmp.Or(c.Event.Topic, c.Event.Queue), RequestID: c.Event.RequestID,
		Status: c.Event.Status, Error: c.Event.Code, Messages: c.Event.Messages,
	})
}

// waitErrorType returns the error type for a trace span, which is the SQS code of err. An error without a code gets
// OpenTelemetry's fallback value rather than InternalError, because the action may still translate it.
func waitErrorType(err error) string {
	if e := apierr.SQS(apierr.OfHandle(err, "", 0)); e.Kind != api.InternalFailure {
		return apierr.FaultOf(e.Kind).Code
	}
	return "_OTHER"
}
