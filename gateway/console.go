package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/operator"
	"sqsgate/gateway/internal/overview"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/wire"
	"sqsgate/internal/audit"
)

// Console is the web console, which the admin port serves.
type Console = console.Console

// ConsoleOptions configures NewConsole. NewConsole fills in the fields Gateway, Catalog and Account, and replaces
// Endpoint with the server's PublicURL if that is set.
type ConsoleOptions = console.Options

// NewConsole returns the server's web console. The caller closes it.
func (s *Server) NewConsole(opts ConsoleOptions) (*Console, error) {
	opts.Gateway = s.Console()
	opts.Catalog = s.opts.Catalog
	opts.Endpoint = cmp.Or(s.opts.PublicURL, opts.Endpoint)
	opts.Account = s.opts.Account
	return console.New(opts)
}

// Throttling returns a function for admin.Options.Throttling. Of opts, it uses only WriteSpeedOff. c may be nil.
func (s *Server) Throttling(opts ConsoleOptions, c *Console) func(context.Context, *admin.Queue) string {
	opts.Gateway = s.Console()
	opts.Catalog = s.opts.Catalog
	return console.NewDiagnoser(opts, c).Throttling
}

// consoleView implements console.Gateway.
type consoleView struct {
	*overview.Overview
	*broker.Broker
	server *Server // runs the SQS actions
}

// Console returns the server's interface for the web console.
func (s *Server) Console() console.Gateway { return consoleView{s.overview, s.broker, s} }

func (v consoleView) TopicARN(name string) string { return v.server.sns.topicARN(name) }

func (v consoleView) DescribeWithoutConsumers(ctx context.Context, name string) (*admin.Queue, error) {
	return overview.DescribeWithoutConsumers(ctx, v.Overview, name)
}

func (v consoleView) Call(r *http.Request, record audit.Event, params map[string]any) error {
	return v.runSQS(&call{request: r}, record, params)
}

func (v consoleView) Send(r *http.Request, record audit.Event, params map[string]any) (outcome operator.SendOutcome, err error) {
	err = v.runSQS(&call{request: r, sendOutcome: &outcome}, record, params)
	return outcome, err
}

func (v consoleView) Create(r *http.Request, record audit.Event, params map[string]any, needsTopic bool) (newTopic bool, err error) {
	c := &call{request: r, needsTopic: needsTopic}
	err = v.runSQS(c, record, params)
	return c.newTopic, err
}

func (v consoleView) CallSNS(r *http.Request, record audit.Event, params url.Values) error {
	return v.runSNS(&call{request: r}, record, params)
}

func (v consoleView) Publish(r *http.Request, record audit.Event, params url.Values) (outcome operator.SendOutcome, err error) {
	err = v.runSNS(&call{request: r, sendOutcome: &outcome}, record, params)
	return outcome, err
}

func (v consoleView) SetSubscription(r *http.Request, record audit.Event, arn string, attributes map[string]string) error {
	e := &event{start: v.server.opts.Now(), requestID: newRequestID(), format: wire.XML, action: record.Action, sns: true}
	e.change = &sns.SetAttributeRequest{ARN: arn, Name: joinedKeys(attributes)}
	c := &call{request: r, event: e, position: v.server.opts.Catalog.Position()}
	if err := v.server.sns.updateSubscription(r.Context(), c, arn, attributes); err != nil {
		return v.finish(record, e, snsFault(err, e.action), err)
	}
	return v.finish(record, e, wire.Fault{}, nil)
}

// runSQS runs an action from the route table, as serve does for a JSON request without an access key.
func (v consoleView) runSQS(c *call, record audit.Event, params map[string]any) error {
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
	c.event = e
	c.input = in
	c.position = s.opts.Catalog.Position()
	out := new(wire.Encoder)
	out.Reset(wire.JSON, in.Action, e.requestID)
	err = s.routes[in.Action].run(c.request.Context(), c, in, out)
	if err == nil {
		s.countTraffic(&c.traffic)
		return v.finish(record, e, wire.Fault{}, nil)
	}

	noTopic := c.needsTopic && errors.Is(err, catalog.ErrNotFound)
	err = s.recheckQueue(c, err)
	err = v.finish(record, e, fault(toAPIError(err), wire.JSON), err)
	if noTopic {
		return catalog.ErrNotFound
	}
	return err
}

// runSNS runs an SNS action for the console, and writes it to the audit log.
func (v consoleView) runSNS(c *call, record audit.Event, params url.Values) error {
	s := v.server
	in, err := wire.NewQuery("", []byte(params.Encode()))
	if err != nil {
		return err
	}
	e := &event{start: s.opts.Now(), requestID: newRequestID(), format: wire.XML, action: record.Action, sns: true}
	c.event = e
	c.input = in
	c.position = s.opts.Catalog.Position()
	if _, err = s.snsRoutes[strings.TrimPrefix(record.Action, sns.ActionPrefix)].run(c); err != nil {
		s.sns.noteRejected(c, err)
		return v.finish(record, e, snsFault(err, e.action), err)
	}
	return v.finish(record, e, wire.Fault{}, nil)
}

// finish writes the audit record of an action, and returns its error as the console shows it. f is the error response
// that an API client would get for err.
func (v consoleView) finish(record audit.Event, e *event, f wire.Fault, err error) error {
	record.RequestID = e.requestID
	record.Resource = cmp.Or(e.topic, e.queue, e.target, record.Resource)
	record.Detail = e.auditDetail()
	if err != nil {
		record.Outcome = audit.Failure
		record.Reason = f.Code
	}
	v.server.opts.Audit.Record(record)
	switch {
	case err == nil:
		return nil
	case f.Sender:
		return api.Errorf(api.InvalidParameterValue, "%s", f.Message)
	}
	return api.Errorf(api.ServiceUnavailable, "%s Cause: %v", f.Message, err) // Operators may see the cause.
}
