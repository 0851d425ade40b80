package teststack

import (
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

const SimQueuePrefix = "arn:aws:sqs:us-east-1:000000000000:"

const (
	TopicPrefix = "arn:aws:sns:us-east-1:000000000000:"
	QueuePrefix = "arn:aws:sqs:us-east-1:000000000000:"
)

// SNSRequest returns an SNS request. params alternate between names and values.
func (s *Stack) SNSRequest(action string, params ...string) *http.Request {
	form := url.Values{"Action": {action}, "Version": {"2010-03-31"}}
	for pair := range slices.Chunk(params, 2) {
		form.Set(pair[0], pair[1])
	}
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, "http://127.0.0.1:9324/", strings.NewReader(form.Encode()))
	testcheck.Must(s.T, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.RequestURI, r.RemoteAddr = "/", "192.0.2.1:1"
	return r
}

// SNSReply is a response with the texts of its XML elements by name.
type SNSReply struct {
	Status    int
	Namespace string
	Texts     map[string][]string
}

func (r SNSReply) Text(name string) string { return strings.Join(r.Texts[name], ",") }

// Outcome returns the status, followed by the code and the message of an error.
func (r SNSReply) Outcome() string {
	return strings.TrimSpace(fmt.Sprint(r.Status, " ", r.Text("Code"), " ", r.Text("Message")))
}

// ServeXML gives a request to the handler, without TCP.
func (s *Stack) ServeXML(r *http.Request) SNSReply {
	w := httptest.NewRecorder()
	s.Handler.ServeHTTP(w, r)
	reply, element := SNSReply{Status: w.Code, Texts: map[string][]string{}}, ""
	for d := xml.NewDecoder(w.Body); ; {
		token, err := d.Token()
		if err != nil {
			return reply
		}
		switch token := token.(type) {
		case xml.StartElement:
			element, reply.Namespace = token.Name.Local, token.Name.Space
		case xml.CharData:
			reply.Texts[element] = append(reply.Texts[element], string(token))
		}
	}
}

// SNS expects success.
func (s *Stack) SNS(action string, params ...string) SNSReply {
	s.T.Helper()
	reply := s.ServeXML(s.SNSRequest(action, params...))
	if reply.Status != http.StatusOK {
		s.T.Fatalf("%s: %s", action, reply.Outcome())
	}
	return reply
}

// WantOutcome expects a response whose outcome starts with want.
func (s *Stack) WantOutcome(r *http.Request, want string) {
	s.T.Helper()
	if got := s.ServeXML(r).Outcome(); !strings.HasPrefix(got, want) {
		s.T.Errorf("got %q, want %q", got, want)
	}
}

// WithAttributes appends the parameters of the map Attributes.
func WithAttributes(params []string, attributes ...string) []string {
	for i := 0; i < len(attributes); i += 2 {
		entry := fmt.Sprint("Attributes.entry.", i/2+1)
		params = append(params, entry+".key", attributes[i], entry+".value", attributes[i+1])
	}
	return params
}

func NewTopic(name string, attributes ...string) []string {
	if strings.HasSuffix(name, ".fifo") {
		attributes = append(attributes, "FifoTopic", "true")
	}
	return WithAttributes([]string{"Name", name}, attributes...)
}

func NewSubscription(topic, queue string, attributes ...string) []string {
	return WithAttributes([]string{"TopicArn", TopicPrefix + topic, "Protocol", "sqs", "Endpoint", QueuePrefix + queue}, attributes...)
}

func DeadLettersTo(queue string) string {
	return `{"deadLetterTargetArn":"` + QueuePrefix + queue + `"}`
}

// SubscriptionStatus returns what the admin API says about the subscription of a queue.
func (s *Stack) SubscriptionStatus(topic, queue string) topics.Status {
	s.T.Helper()
	overview, err := s.FanOuts().Overview(s.T.Context(), topic)
	testcheck.Must(s.T, err)
	for _, status := range overview.List {
		if status.Queue == queue {
			return status
		}
	}
	s.T.Fatalf("%s is not subscribed to %s", queue, topic)
	return topics.Status{}
}

func (s *Stack) WantOutcomes(topic, queue string, delivered, filtered, deadLettered, dropped int64) {
	s.T.Helper()
	want := map[string]int64{"delivered": delivered, "filtered": filtered, "dead_lettered": deadLettered, "dropped": dropped, "expired": 0}
	if got := s.SubscriptionStatus(topic, queue); !maps.Equal(got.Outcomes, want) || *got.Lag != (topics.Lag{}) || got.Trouble != "" {
		s.T.Errorf("%s: outcomes %v, lag %v, trouble %q; want %v", queue, got.Outcomes, got.Lag, got.Trouble, want)
	}
}

func Numbers(from, to int) (list []string) {
	for n := from; n < to; n++ {
		list = append(list, fmt.Sprint(n))
	}
	return list
}

// WithQuotas enforces the write quotas, and gives deliveries the given memory.
func WithQuotas(deliveryBytes int64) Parts {
	return Parts{
		Log:     new(testcheck.Log),
		Server:  func(o *topicd.Options) { o.EnforceQuota = true },
		Gateway: func(o *gateway.Options) { o.DeliveryBytes = deliveryBytes },
	}
}

// StartOn starts a single gateway on a topic server that outlives it, in virtual time.
func StartOn(t *testing.T, server *testserver.Server) *Stack {
	t.Helper()
	s := Parts{On: server, Log: new(testcheck.Log)}.Assemble(t)
	s.Control = server.Control
	s.URL = "http://127.0.0.1:9324"
	s.Client = &http.Client{Transport: Direct{s.Handler}}
	return s
}

// RestartOn stops a gateway gracefully and starts another one.
func (s *Stack) RestartOn(t *testing.T, server *testserver.Server) *Stack {
	t.Helper()
	testcheck.Must(t, errors.Join(s.Pool.Close(t.Context()), s.Consumer.Close(t.Context())))
	s.StopCatalog()
	return StartOn(t, server)
}

type Settings = map[string]string

func (s *Stack) FanOuts() *topics.Service { return s.Server.Overview().SNS() }

// FanOut creates an SNS topic.
func (s *Stack) FanOut(name string, attributes Settings) topics.Topic {
	s.T.Helper()
	topic, _, err := s.FanOuts().CreateTopic(s.T.Context(), name, strings.HasSuffix(name, ".fifo"), attributes, nil)
	testcheck.Must(s.T, err)
	return topic
}

// SubscribeRaw subscribes a queue with raw delivery. more holds names and values of further attributes.
func (s *Stack) SubscribeRaw(topic topics.Topic, queue string, more ...string) topics.Subscription {
	s.T.Helper()
	attributes := Settings{"RawMessageDelivery": "true"}
	for pair := range slices.Chunk(more, 2) {
		attributes[pair[0]] = pair[1]
	}
	sub, _, err := s.FanOuts().Subscribe(s.T.Context(), topic.Name, queue, attributes)
	testcheck.Must(s.T, err)
	return sub
}

// WriteTo writes messages to the YDB topic of an SNS topic, without the checks of Publish.
func (s *Stack) WriteTo(topic topics.Topic, messages ...codec.Message) []partition.Result {
	s.T.Helper()
	list := make([]partition.Message, len(messages))
	for i := range messages {
		record, err := codec.Encode(&messages[i])
		testcheck.Must(s.T, err)
		list[i] = partition.Message{Group: messages[i].GroupID, Record: record}
	}
	results := s.Pool.Write(s.T.Context(), partition.Topic{Path: topic.Entry.Topic, FIFO: topic.FIFO}, list)
	for _, r := range results {
		testcheck.Must(s.T, r.Err)
	}
	return results
}

func (s *Stack) WriteBodies(topic topics.Topic, bodies ...string) {
	s.T.Helper()
	messages := make([]codec.Message, len(bodies))
	for i, body := range bodies {
		messages[i].Body = []byte(body)
	}
	s.WriteTo(topic, messages...)
}

// WantBodies drains a queue and compares its messages, in order.
func (s *Stack) WantBodies(queue string, want ...string) {
	s.T.Helper()
	if got := s.Drain(s.URLOf(queue)); !slices.Equal(got, want) {
		s.T.Errorf("%s received %.80q, want %.80q", queue, got, want)
	}
}

// JournalCount returns the number of journals in the state root.
func (s *Stack) JournalCount() int {
	s.T.Helper()
	var result Ydb_Scheme.ListDirectoryResult
	resp, err := s.Conn.Scheme().ListDirectory(s.T.Context(), &Ydb_Scheme.ListDirectoryRequest{Path: "/local/sqsgate/journal"})
	testcheck.Must(s.T, ydb.Operation(resp.GetOperation(), err, &result))
	return len(result.GetChildren())
}
