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
	"sqsgate/gateway/apierr"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/console"
	"sqsgate/gateway/depth"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/overview"
	"sqsgate/gateway/request"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/wire"
	"sqsgate/internal/audit"
	"sqsgate/internal/human"
)

// NewConsole returns the server's web console. The caller closes it. NewConsole fills in the options Gateway, Catalog
// and Account, and replaces Endpoint with the server's PublicURL if that is set.
func (s *Server) NewConsole(opts console.Options) (*console.Console, error) {
	opts.Gateway = s.Console()
	opts.Catalog = s.catalog
	opts.Endpoint = cmp.Or(s.opts.PublicURL, opts.Endpoint)
	opts.Account = s.opts.Account
	return console.New(opts)
}

// Throttling returns a function for admin.Options.Throttling. Of opts, it uses only WriteSpeedOff. c may be nil.
func (s *Server) Throttling(opts console.Options, c *console.Console) func(context.Context, *admin.Queue) string {
	opts.Gateway = s.Console()
	opts.Catalog = s.catalog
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

func (v consoleView) TopicARN(name string) string { return v.server.sns.TopicARN(name) }

func (v consoleView) WatchReaders() *depth.Watch { return depth.NewWatch(v.Broker) }

func (v consoleView) Call(r *http.Request, record audit.Event, params map[string]any) error {
	return v.runSQS(v.newCall(r, record.Action, wire.JSON), record, params)
}

func (v consoleView) Send(r *http.Request, record audit.Event, params map[string]any) (outcome operator.SendOutcome, err error) {
	c := v.newCall(r, record.Action, wire.JSON)
	c.SendOutcome = &outcome
	err = v.runSQS(c, record, params)
	return outcome, err
}

func (v consoleView) Create(r *http.Request, record audit.Event, params map[string]any, needsTopic bool) (newTopic bool, err error) {
	c := v.newCall(r, record.Action, wire.JSON)
	c.NeedsTopic = needsTopic
	err = v.runSQS(c, record, params)
	return c.NewTopic, err
}

func (v consoleView) CallSNS(r *http.Request, record audit.Event, params url.Values) error {
	return v.runSNS(v.newCall(r, record.Action, wire.XML), record, params)
}

func (v consoleView) Publish(r *http.Request, record audit.Event, params url.Values) (outcome operator.SendOutcome, err error) {
	c := v.newCall(r, record.Action, wire.XML)
	c.SendOutcome = &outcome
	err = v.runSNS(c, record, params)
	return outcome, err
}

func (v consoleView) SetSubscription(r *http.Request, record audit.Event, arn string, attributes map[string]string) error {
	c := v.newCall(r, record.Action, wire.XML)
	c.Change = &sns.SetAttributeRequest{ARN: arn, Name: human.Keys(attributes)}
	if err := v.server.sns.UpdateSubscription(r.Context(), c, arn, attributes); err != nil {
		return v.finish(record, c, apierr.SNSFault(err, c.Action), err)
	}
	return v.finish(record, c, wire.Fault{}, nil)
}

// newCall begins an operator's call. Its format is JSON for an SQS action, and XML for an SNS action.
func (v consoleView) newCall(r *http.Request, action string, format wire.Format) *request.Call {
	return &request.Call{
		Request:  auth.Request{HTTP: r, Start: v.server.opts.Now(), Action: action, Caller: auth.Operator(), SNS: format == wire.XML},
		Event:    request.Event{RequestID: newRequestID(), Format: format},
		Position: v.server.catalog.Position(),
	}
}

// runSQS runs an action from the route table, as serve does for a JSON request without an access key.
func (v consoleView) runSQS(c *request.Call, record audit.Event, params map[string]any) error {
	s := v.server
	body, err := json.Marshal(params)
	if err != nil {
		return fmt.Errorf("encoding %s: %w", record.Action, err)
	}
	in, err := wire.NewJSON(http.Header{"X-Amz-Target": {"AmazonSQS." + record.Action}}, body)
	if err != nil {
		return err
	}
	c.Input = in
	out := new(wire.Encoder)
	out.Reset(wire.JSON, in.Action, c.Event.RequestID)
	err = s.routes[in.Action].run(c.HTTP.Context(), c, in, out)
	if err == nil {
		c.Traffic.Count(s.broker.Traffic)
		return v.finish(record, c, wire.Fault{}, nil)
	}

	noTopic := c.NeedsTopic && errors.Is(err, catalog.ErrNotFound)
	err = s.recheckQueue(c, err)
	err = v.finish(record, c, apierr.SQSFault(apierr.SQS(err), wire.JSON), err)
	if noTopic {
		return catalog.ErrNotFound
	}
	return err
}

// runSNS runs an SNS action for the console, and writes it to the audit log.
func (v consoleView) runSNS(c *request.Call, record audit.Event, params url.Values) error {
	s := v.server
	in, err := wire.NewQuery("", []byte(params.Encode()))
	if err != nil {
		return err
	}
	c.Input = in
	if _, err = s.snsRoutes[strings.TrimPrefix(record.Action, sns.ActionPrefix)].run(c); err != nil {
		s.noteRejectedSNS(c, err)
		return v.finish(record, c, apierr.SNSFault(err, c.Action), err)
	}
	return v.finish(record, c, wire.Fault{}, nil)
}

// finish writes the audit record of an action, and returns its error as the console shows it. f is the error response
// that an API client would get for err.
func (v consoleView) finish(record audit.Event, c *request.Call, f wire.Fault, err error) error {
	record.RequestID = c.Event.RequestID
	record.Resource = cmp.Or(c.Event.Topic, c.Event.Queue, c.Event.Target, record.Resource)
	record.Detail = auditDetail(c)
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
