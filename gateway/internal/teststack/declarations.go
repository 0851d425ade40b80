package teststack

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testfault"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

// Declarations is what a configuration file declares.
type Declarations struct {
	Queues []gateway.Declaration
	Topics []declared.Topic
}

func DeclaredQueue(name string, attributes Settings) Declarations {
	return Declarations{Queues: []gateway.Declaration{{Name: name, Attributes: attributes}}}
}

// DeclaredSubscription subscribes the queue q to a topic.
func DeclaredSubscription(topic string, attributes Settings) Declarations {
	d := DeclaredQueue("q", nil)
	d.Topics = []declared.Topic{{Name: topic, Subscriptions: []declared.Subscription{{Queue: "q", Attributes: attributes}}}}
	return d
}

func DeclaredRedrive(target string) string {
	return `{"deadLetterTargetArn":"` + QueuePrefix + target + `","maxReceiveCount":1}`
}

func (s *Stack) TryDeclare(d Declarations) error {
	return s.Server.DeclareAll(s.T.Context(), d.Queues, d.Topics)
}

func (s *Stack) MustDeclare(d Declarations) {
	s.T.Helper()
	testcheck.Must(s.T, s.TryDeclare(d))
}

func (s *Stack) Review(d Declarations, policies string) []string {
	return gateway.ReviewDeclarations(s.T.Context(), gateway.Options{Catalog: s.Catalog, Policies: policies}, d.Queues, d.Topics)
}

// StoredEntry returns the catalog's entry of a queue, SNS topic or subscription.
func (s *Stack) StoredEntry(name string) catalog.Queue {
	if q, _, ok := s.Catalog.SNS().Look(name); ok {
		return q
	}
	q, _ := s.Catalog.Look(name)
	return q
}

func (s *Stack) WantAttribute(name, attribute, want string) {
	s.T.Helper()
	if got := s.StoredEntry(name).Attributes[attribute]; got != want {
		s.T.Errorf("%s has the %s %q, want %q", name, attribute, got, want)
	}
}

const (
	RetentionPeriod = "MessageRetentionPeriod"
	KeptWarning     = "keeping the stored MessageRetentionPeriod"
)

func (s *Stack) Attributes(queueURL string) object {
	s.T.Helper()
	return Member(s.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{"All"}}), "Attributes")
}

const Fortnight = "1209600"

func RawRecord(body string) codec.Record {
	return codec.Record{Codec: int32(Ydb_Topic.Codec_CODEC_RAW), Data: []byte(body)}
}

// WithHistory runs a test on the topic q, which another application has created with the default consumer and the
// consumer shop. It keeps 14 days, and has the message "old" of six days ago and the message "new".
func WithHistory(t *testing.T, p Parts, test func(t *testing.T, s *Stack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		clock := new(testfault.Clock)
		clock.Set(-6 * 24 * time.Hour)
		p.On = testserver.Start(t, topicd.Options{Clock: clock})
		application := &Stack{T: t, Conn: p.On.Conn}
		application.MakeTopic("/local/q", 1, DefaultConsumer, "shop")
		application.Alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", SetRetentionPeriod: durationpb.New(14 * 24 * time.Hour)})
		application.Write("/local/q", 0, "earlier", RawRecord("old"))
		clock.Set(0)
		application.Write("/local/q", 0, "later", RawRecord("new"))

		p.Log = new(testcheck.Log)
		s := p.Assemble(t)
		s.Control = p.On.Control
		s.URL = "http://127.0.0.1:9324"
		s.Client = &http.Client{Transport: Direct{s.Handler}}
		test(t, s)
	})
}

func (s *Stack) WantDrained(name string, want ...string) {
	s.T.Helper()
	if got := s.Drain(s.URLOf(name)); !slices.Equal(got, want) {
		s.T.Errorf("%s delivers %q, want %q", name, got, want)
	}
}

func (s *Stack) WantNeverOpened(name string) {
	s.T.Helper()
	if s.Describe(s.JournalOf(name)) != nil {
		s.T.Errorf("%s was opened", name)
	}
}

// RejectJournal fails the descriptions of a queue's journal until restore is called.
func (s *Stack) RejectJournal(name string, status Ydb.StatusIds_StatusCode) (restore func()) {
	journal := s.JournalOf(name)
	return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "DescribeTopic" && p.Path == journal {
			return topicd.Fault{Status: status}
		}
		return topicd.Fault{}
	})
}
