package gateway_test

import (
	"errors"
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
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testfault"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

const fortnight = "1209600"

func rawRecord(body string) codec.Record {
	return codec.Record{Codec: int32(Ydb_Topic.Codec_CODEC_RAW), Data: []byte(body)}
}

// withHistory runs a test on the topic q, which another application has created with the default consumer and the
// consumer shop. It keeps 14 days, and has the message "old" of six days ago and the message "new".
func withHistory(t *testing.T, p parts, test func(t *testing.T, s *stack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		clock := new(testfault.Clock)
		clock.Set(-6 * 24 * time.Hour)
		p.on = testserver.Start(t, topicd.Options{Clock: clock})
		application := &stack{t: t, conn: p.on.Conn}
		application.makeTopic("/local/q", 1, defaultConsumer, "shop")
		application.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", SetRetentionPeriod: durationpb.New(14 * 24 * time.Hour)})
		application.write("/local/q", 0, "earlier", rawRecord("old"))
		clock.Set(0)
		application.write("/local/q", 0, "later", rawRecord("new"))

		p.log = new(testcheck.Log)
		s := p.assemble(t)
		s.control = p.on.Control
		s.url = "http://127.0.0.1:9324"
		s.client = &http.Client{Transport: direct{s.handler}}
		test(t, s)
	})
}

func (s *stack) wantDrained(name string, want ...string) {
	s.t.Helper()
	if got := s.drain(s.urlOf(name)); !slices.Equal(got, want) {
		s.t.Errorf("%s delivers %q, want %q", name, got, want)
	}
}

func (s *stack) wantNeverOpened(name string) {
	s.t.Helper()
	if s.describe(s.journalOf(name)) != nil {
		s.t.Errorf("%s was opened", name)
	}
}

func TestFoundQueueKeepsItsHistoryUntilItsFirstPeriod(t *testing.T) {
	t.Parallel()
	withHistory(t, parts{}, func(t *testing.T, s *stack) {
		for _, name := range []string{"q", "q@shop"} {
			u := s.urlOf(name)
			s.call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"VisibilityTimeout": "60"}})
			if got := s.attributes(u)["ApproximateNumberOfMessages"]; got != "1" {
				t.Errorf("%s counts %v messages of the last four days, want 1", name, got)
			}
			testcheck.Elapse(10 * time.Second)
			s.wantNeverOpened(name)

			s.call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{retentionPeriod: fortnight}})
			if got := s.attributes(u)["ApproximateNumberOfMessages"]; got != "2" {
				t.Errorf("%s counts %v messages of the last 14 days, want 2", name, got)
			}
			s.wantDrained(name, "old", "new")
		}
	})
}

func TestFoundQueueGetsALongerDeclaredPeriod(t *testing.T) {
	t.Parallel()
	const policy = `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"*"}]}`
	withHistory(t, parts{}, func(_ *testing.T, s *stack) {
		s.mustDeclare(declaredQueue("q", settings{retentionPeriod: fortnight, "DelaySeconds": "30", "Policy": policy}))
		s.wantDrained("q", "old")

		testcheck.Elapse(30 * time.Second)
		s.wantDrained("q", "new")
	})
}

func TestFoundQueueGetsItsDeclaredPeriodBeforeAnEarlyReceive(t *testing.T) {
	t.Parallel()
	d := declaredQueue("q", settings{retentionPeriod: fortnight})
	starting := parts{gateway: func(o *gateway.Options) { o.Declarations = d.queues }}
	withHistory(t, starting, func(_ *testing.T, s *stack) {
		s.wantDrained("q", "old", "new")
	})
}

func TestFoundQueueChangesItsTopicOnlyAsDeclared(t *testing.T) {
	t.Parallel()
	for period, want := range map[string]time.Duration{"60": 24 * time.Hour, "345600": 97 * time.Hour} {
		inBubble(t, parts{log: new(testcheck.Log), profile: topicd.Profile251}, func(t *testing.T, s *stack) {
			s.makeTopic("/local/q", 1, defaultConsumer)
			s.write("/local/q", 0, "shop", rawRecord("m"))
			testcheck.Elapse(2 * time.Minute)

			s.mustDeclare(declaredQueue("q", settings{retentionPeriod: period, "DelaySeconds": "1"}))
			s.wantAttribute("q", retentionPeriod, period)
			if got := s.describe("/local/q").GetRetentionPeriod().AsDuration(); got != want {
				t.Errorf("with a period of %s s, the topic keeps messages for %v, want %v", period, got, want)
			}
		})
	}
}

// rejectJournal fails the descriptions of a queue's journal until restore is called.
func (s *stack) rejectJournal(name string, status Ydb.StatusIds_StatusCode) (restore func()) {
	journal := s.journalOf(name)
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "DescribeTopic" && p.Path == journal {
			return topicd.Fault{Status: status}
		}
		return topicd.Fault{}
	})
}

func TestLongerFirstPeriodFailsUntilTheJournalCanBeDescribed(t *testing.T) {
	t.Parallel()
	for _, status := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_UNAUTHORIZED, Ydb.StatusIds_SCHEME_ERROR} {
		withHistory(t, parts{}, func(t *testing.T, s *stack) {
			s.messages(s.urlOf("q"), nil)
			restore := s.rejectJournal("q", status)

			d := declaredQueue("q", settings{retentionPeriod: fortnight})
			err := s.tryDeclare(d)
			if _, final := errors.AsType[*gateway.DeclarationError](err); err == nil || final {
				t.Errorf("after %s, got %v, want an error that the start retries", status, err)
			}

			restore()
			s.mustDeclare(d)
			if s.storedEntry("q").ExpiredBefore.IsZero() {
				t.Errorf("after %s, the raise restores expired messages", status)
			}
		})
	}
}

func TestOtherFirstPeriodsKeepTheDefaultIfTheJournalCannotBeDescribed(t *testing.T) {
	t.Parallel()
	for _, period := range []string{"60", "345600"} {
		withHistory(t, parts{}, func(t *testing.T, s *stack) {
			s.urlOf("q")
			s.rejectJournal("q", Ydb.StatusIds_UNAUTHORIZED)
			testcheck.Elapse(2 * time.Minute)

			s.mustDeclare(declaredQueue("q", settings{retentionPeriod: period}))
			if got := s.storedEntry("q").Attributes[retentionPeriod]; got != "345600" {
				t.Errorf("with a declared period of %s s, the stored one is %q, want 345600", period, got)
			}
		})
	}
}

// Another application can also add its consumer to a topic of the gateway.
func TestFoundQueueIsCountedThroughAnyGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, net: newNetwork(), before: func() {}, log: new(testcheck.Log), latency: 150 * time.Millisecond, profile: topicd.ProfileCloud}
		first := f.open([]string{"a", "b"}).all[0]
		first.create("q", nil)
		first.alter(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AddConsumers: []*Ydb_Topic.Consumer{{Name: "shop"}}})

		for i, m := range f.all {
			m.sendBodies(m.urlOf("q"), "m")
			if got := m.count(m.urlOf("q@shop"), "ApproximateNumberOfMessages"); got != i+1 {
				t.Errorf("gateway %d counts %d messages, want %d", i, got, i+1)
			}
		}
		first.wantNeverOpened("q@shop")
	})
}

func TestFoundQueueKeepsTheGuardIfItIsATarget(t *testing.T) {
	t.Parallel()
	for _, source := range []declarations{declaredQueue("jobs", settings{"RedrivePolicy": declaredRedrive("q")}), declaredSubscription("t", nil)} {
		withHistory(t, parts{}, func(_ *testing.T, s *stack) {
			s.mustDeclare(source)
			testcheck.Elapse(2 * time.Minute)

			s.mustDeclare(declaredQueue("q", settings{retentionPeriod: "60"}))
			s.wantDrained("q", "new")
		})
	}
}
