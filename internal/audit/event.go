package audit

import (
	"encoding/json"
	"net/http"
	"time"
)

// Outcome says how an action ended.
type Outcome string

// The outcomes of an Event.
const (
	Success Outcome = "success"
	Failure Outcome = "failure" // permitted, but it ended in an error
	Denied  Outcome = "denied"
)

// Event is one record. Callers must keep message bodies and secrets out of it. Long fields are
// truncated.
type Event struct {
	// Port is "sqs" or "admin". It is empty for actions of the process itself.
	Port    string  `json:"port,omitempty"`
	Action  string  `json:"action,omitempty"`
	Outcome Outcome `json:"outcome"`
	// Reason is an error code or a short explanation.
	Reason string `json:"reason,omitempty"`
	// Resource is the queue, path, file or access key that the action applies to.
	Resource string `json:"resource,omitempty"`
	// Detail names what changed, such as the attributes of a queue.
	Detail string `json:"detail,omitempty"`
	// Policy names the statement that denied the action, or the policy that has none to allow it.
	Policy string `json:"policy,omitempty"`

	// Principal is set only for an authenticated caller.
	Principal string `json:"principal,omitempty"`
	// AccessKeyID is the key that a request names. It is unverified if Principal is empty.
	AccessKeyID string `json:"access_key_id,omitempty"`
	// Certificate is the subject of the verified client certificate.
	Certificate string `json:"certificate,omitempty"`
	// Source is the host:port of the connection's remote end.
	Source string `json:"source,omitempty"`
	// ForwardedFor is the client address that a trusted proxy reports.
	ForwardedFor string `json:"forwarded_for,omitempty"`
	RequestID    string `json:"request_id,omitempty"`

	// Count is the number of records that a summary stands for.
	Count int `json:"count,omitempty"`
}

// FromRequest returns an Event with the port, source and client certificate of a request.
func FromRequest(port string, r *http.Request) Event {
	e := Event{Port: port, Source: r.RemoteAddr}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		e.Certificate = r.TLS.VerifiedChains[0][0].Subject.String()
	}
	return e
}

// maxField bounds each text of an Event, in bytes.
const maxField = 512

// line encodes the event. JSON escapes line breaks and replaces invalid UTF-8, so a client cannot
// forge a record.
func (e Event) line(now time.Time) []byte {
	for _, field := range []*string{&e.Action, &e.Reason, &e.Resource, &e.Detail, &e.Policy, &e.Principal, &e.AccessKeyID, &e.Certificate, &e.ForwardedFor} {
		if len(*field) > maxField {
			*field = (*field)[:maxField] + "..."
		}
	}
	line, err := json.Marshal(struct {
		Time string `json:"time"`
		Event
	}{now.UTC().Format("2006-01-02T15:04:05.000Z"), e})
	if err != nil {
		panic("audit: cannot encode an event: " + err.Error())
	}
	return append(line, '\n')
}
