package gateway

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/apierr"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/request"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/connlimit"
	"sqsgate/internal/human"
)

// isAdministrative reports whether every call of an action belongs in the audit log.
func isAdministrative(action string) bool {
	switch action {
	case "CreateQueue", "DeleteQueue", "PurgeQueue", "SetQueueAttributes", "TagQueue", "UntagQueue",
		"AddPermission", "RemovePermission", "StartMessageMoveTask", "CancelMessageMoveTask",
		"sns:CreateTopic", "sns:DeleteTopic", "sns:SetTopicAttributes", "sns:TagResource", "sns:UntagResource",
		"sns:Subscribe", "sns:Unsubscribe", "sns:SetSubscriptionAttributes", "sns:AddPermission", "sns:RemovePermission":
		return true
	}
	return false
}

// auditRequest records a finished request if it was denied or administrative.
func (s *Server) auditRequest(r *http.Request, c *request.Call) {
	denied := apierr.IsDenial(c.Event.Cause)
	if !denied && !isAdministrative(c.Action) {
		return
	}
	record := s.auditEvent(r, c)
	record.Action = c.Action
	record.Resource = cmp.Or(c.Event.Topic, c.Event.Queue, c.Event.Target)
	record.Detail = auditDetail(c)
	// Error messages can quote the request, so only the code is recorded.
	record.Reason = c.Event.Code
	switch {
	case denied:
		record.Outcome = audit.Denied
		record.Policy = c.PolicyDenial
	case c.Event.Status != http.StatusOK:
		record.Outcome = audit.Failure
	}
	if record.Action == "" { // the request was denied before the body was decoded
		if action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS."); s.routes[action].run != nil {
			record.Action = action
		}
	}
	if bad, ok := errors.AsType[*sigv4.Error](c.Event.Cause); ok && bad.Reason == sigv4.UnknownKey {
		record.AccessKeyID = maskUnknownKey(record.AccessKeyID)
	}
	s.opts.Audit.Record(record)
}

// auditAutoCreate records a queue that a request created implicitly.
func (s *Server) auditAutoCreate(c *request.Call, name string) {
	if s.opts.Audit == nil {
		return
	}
	record := s.auditEvent(c.HTTP, c)
	record.Action = "CreateQueue"
	record.Resource = name
	record.Detail = "created automatically by " + c.Action
	s.opts.Audit.Record(record)
}

// auditEvent returns an audit event with a successful outcome, which identifies the caller.
func (s *Server) auditEvent(r *http.Request, c *request.Call) audit.Event {
	record := audit.FromRequest("sqs", r)
	record.Outcome = audit.Success
	record.RequestID = c.Event.RequestID
	record.Principal = c.Event.Principal
	if s.guard.Callers() != nil {
		record.AccessKeyID = sigv4.AccessKeyID(r)
	}
	if client, ok := connlimit.ForwardedFor(r, s.opts.Forwarders); ok {
		record.ForwardedFor = client.String()
	}
	return record
}

// maskUnknownKey shortens an unknown access key ID unless it has the form of an AWS ID, because a
// client that has swapped its ID and its secret sends the secret in this place.
func maskUnknownKey(id string) string {
	if len(id) <= 20 && strings.HasPrefix(id, "AKIA") {
		return id
	}
	return human.Redacted(id)
}

// auditDetail returns the field "detail" of a request's audit record.
func auditDetail(c *request.Call) string {
	detail := detailOf(c.Change)
	if c.Event.Endpoint == "" {
		return detail
	}
	return strings.TrimSpace(detail + " " + c.Event.Endpoint)
}

// detailOf names what a request changes. Values are left out, because tags and policies are free text.
func detailOf(change any) string {
	switch r := change.(type) {
	case *api.CreateQueueRequest:
		return human.Keys(r.Attributes)
	case *api.SetQueueAttributesRequest:
		return human.Keys(r.Attributes)
	case *api.TagQueueRequest:
		return human.Keys(r.Tags)
	case *api.UntagQueueRequest:
		return strings.Join(r.Keys, ",")
	case *api.AddPermissionRequest:
		return r.Label
	case *api.RemovePermissionRequest:
		return r.Label
	case *api.StartMoveTaskRequest:
		return r.DestinationARN
	case *sns.CreateTopicRequest:
		return human.Keys(r.Attributes)
	case *sns.SubscribeRequest:
		if _, ok := broker.ParseARN(r.Endpoint); !ok {
			return "" // the endpoints of other protocols can hold passwords
		}
		return strings.TrimSpace(r.Endpoint + " " + human.Keys(r.Attributes))
	case *sns.SetAttributeRequest:
		return r.ARN + " " + r.Name
	case *sns.PermissionRequest:
		return r.Label
	case *sns.ResourceRequest:
		return r.ARN
	case *sns.TagRequest:
		return human.Keys(r.Tags)
	case *sns.UntagRequest:
		return strings.Join(r.Keys, ",")
	}
	return ""
}
