package gateway

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/wire"
	"sqsgate/internal/audit"
)

// Console is the web console, which the admin port serves.
type Console = console.Console

// ConsoleOptions configures NewConsole, which sets Gateway and Catalog.
type ConsoleOptions = console.Options

// NewConsole returns the server's web console. The caller closes it.
func (s *Server) NewConsole(opts ConsoleOptions) (*Console, error) {
	opts.Gateway, opts.Catalog = s.Console(), s.opts.Catalog
	return console.New(opts)
}

// consoleView implements console.Gateway.
type consoleView struct {
	*Overview
	*broker.Broker
	server *Server // runs the SQS actions
}

// Console returns the server's interface for the web console.
func (s *Server) Console() console.Gateway { return consoleView{s.Overview(), s.broker, s} }

func (v consoleView) InUse(q *catalog.Queue) bool {
	return v.IsOpen(q) || v.Pool.Figures(q.Topic) != nil
}

// Call runs an action from the route table, as serve does for a JSON request without an access key.
func (v consoleView) Call(r *http.Request, record audit.Event, params map[string]any) error {
	s := v.server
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
