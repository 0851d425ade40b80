package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/wire"
	"sqsgate/internal/audit"
	"sqsgate/internal/console"
)

// consoleView implements console.Gateway.
type consoleView struct{ *Overview }

// Console returns the server's interface for the web console.
func (s *Server) Console() console.Gateway { return consoleView{s.Overview()} }

func (v consoleView) All(yield func(*catalog.Queue) bool) { v.s.broker.All(yield) }

func (v consoleView) ARN(name string) string { return v.s.broker.ARN(name) }

func (v consoleView) NameOfARN(arn string) string { return v.s.broker.NameOfARN(arn) }

func (v consoleView) InUse(q *catalog.Queue) bool {
	return v.s.broker.IsOpen(q) || v.s.opts.Pool.Figures(q.Topic) != nil
}

func (v consoleView) Depth(ctx context.Context, q *catalog.Queue) (consumer.Depth, error) {
	return v.s.broker.Depth(ctx, q)
}

func (v consoleView) LoadedDepth(ctx context.Context, q *catalog.Queue) (consumer.Depth, bool) {
	return v.s.broker.LoadedDepth(ctx, q)
}

// Call runs an action from the route table, as serve does for a JSON request without an access key.
func (v consoleView) Call(r *http.Request, record audit.Event, params map[string]any) error {
	s := v.s
	body, err := json.Marshal(params)
	if err != nil {
		return fmt.Errorf("encoding %s: %w", record.Action, err)
	}
	in, err := wire.NewJSON(http.Header{"X-Amz-Target": {"AmazonSQS." + record.Action}}, body)
	if err != nil {
		return err
	}
	e := &event{start: s.opts.Now(), requestID: newRequestID(), format: wire.JSON, action: in.Action}
	c := &call{request: r, event: e, input: in}
	out := new(wire.Encoder)
	out.Reset(wire.JSON, in.Action, e.requestID)
	err = s.routes[in.Action].run(r.Context(), c, in, out)

	record.RequestID, record.Resource, record.Detail = e.requestID, cmp.Or(e.queue, e.target, record.Resource), detailOf(e.change)
	if err == nil {
		record.Outcome = audit.Success
		s.opts.Audit.Record(record)
		return nil
	}
	err = s.recheckQueue(c, err)
	shown := toAPIError(err)
	f := faultOf(shown.Kind)
	record.Outcome, record.Reason = audit.Failure, f.Code
	s.opts.Audit.Record(record)
	if !f.Sender { // Operators may see the cause.
		return api.Errorf(shown.Kind, "%s Cause: %v", shown.Message, err)
	}
	return shown
}
