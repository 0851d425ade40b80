package gateway_test

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/members"
)

// sendNumbered sends a message to a FIFO queue, and returns its sequence number.
func (s *stack) sendNumbered(queueURL, group, body string) string {
	s.t.Helper()
	sent := s.call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": group, "MessageDeduplicationId": body})
	return text(sent["SequenceNumber"])
}

// takeNumbered receives and deletes one message, and returns its body and its sequence number.
func (s *stack) takeNumbered(queueURL string) (body, number string) {
	s.t.Helper()
	got := messagesOf(s.call("ReceiveMessage", object{"QueueUrl": queueURL, "WaitTimeSeconds": 5, "AttributeNames": []string{"SequenceNumber"}}))
	if len(got) != 1 {
		s.t.Fatalf("received %d messages, want 1", len(got))
	}

	s.call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": got[0]["ReceiptHandle"]})
	return text(got[0]["Body"]), text(member(got[0], "Attributes")["SequenceNumber"])
}

func TestSequenceNumbersDifferAcrossPartitions(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		const groups = 12
		queue := s.create("q.fifo", object{"FifoQueue": "true", minPartitions: "2"})
		bodies := make(map[string]string) // by number
		last := make(map[string]string)   // by group
		for n := range 2 * groups {
			if n == groups {
				testcheck.Must(t, s.control.Split("/local/q.fifo", 0))
				testcheck.Must(t, s.control.Split("/local/q.fifo", 1))
			}

			group := fmt.Sprint("g", n%groups)
			number := s.sendNumbered(queue, group, fmt.Sprint(n))
			if bodies[number] != "" || number <= last[group] {
				t.Fatalf("message %d has the number %s. That of message %q is the same, and its group was at %s", n, number, bodies[number], last[group])
			}
			bodies[number] = fmt.Sprint(n)
			last[group] = number
		}

		for range 2 * groups {
			if body, number := s.takeNumbered(queue); bodies[number] != body {
				t.Errorf("message %s was received with the number %s, which its send did not return", body, number)
			}
		}
	})
}

func TestPublicationsHaveDifferentSequenceNumbers(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		const groups = 12
		queue := s.create("q", nil)
		topic := s.fanOut("t.fifo", nil)
		_, _, err := s.fanOuts().Subscribe(t.Context(), topic.Name, "q", nil)
		testcheck.Must(t, err)
		testcheck.Must(t, s.control.Split(topic.Entry.Topic, 0))

		bodies := make(map[string]string) // by number
		for _, n := range numbers(0, groups) {
			got, err := s.send(t.Context(), (&fleetMember{stack: s}).clientSNS("Publish",
				"TopicArn", topicPrefix+topic.Name, "Message", n, "MessageGroupId", n, "MessageDeduplicationId", n))
			testcheck.Must(t, err)
			var response struct {
				Number string `xml:"PublishResult>SequenceNumber"`
			}
			testcheck.Must(t, xml.Unmarshal(got.body, &response))
			bodies[response.Number] = n
		}

		testcheck.Elapse(5 * time.Second)
		delivered := s.drain(queue)
		if len(bodies) != groups || len(delivered) != groups {
			t.Fatalf("%d publications have %d numbers, and %d were delivered", groups, len(bodies), len(delivered))
		}
		for _, body := range delivered {
			var envelope struct{ Message, SequenceNumber string }
			testcheck.Must(t, json.Unmarshal([]byte(body), &envelope))
			if bodies[envelope.SequenceNumber] != envelope.Message {
				t.Errorf("%+v has another number than Publish returned", envelope)
			}
		}
	})
}

// Every gateway numbers like release 0.7 while that may run. Afterwards even one that has not read of the new level
// gives the higher numbers.
func TestSequenceNumbersDoNotFallDuringAnUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, net: newNetwork(), before: func() {}}
		f.protocols = members.Protocols{Min: uint32(format.Oldest), Max: uint32(format.DefaultGroups)}
		old := f.open([]string{"old"}).all[0]
		f.protocols.Max = uint32(format.Latest)
		f.add("a")
		f.add("b")
		f.agree()

		queue := old.create("q.fifo", object{"FifoQueue": "true"})
		testcheck.Must(t, f.control.Split("/local/q.fifo", 0))
		for offset, m := range f.all {
			want := codec.SequenceNumber(1, int64(offset))
			sent := m.sendNumbered(queue, "g", m.name)
			if _, received := m.takeNumbered(queue); sent != want || received != want {
				t.Errorf("%s gives the numbers %s and %s, want %s", m.name, sent, received, want)
			}
		}

		f.lose(old)
		f.agree()
		owner, others := f.home("q.fifo")
		lagging := others[0]
		defer lagging.freezeCatalog(func() {})()
		testcheck.Eventually(t, time.Minute, "the upgrade", func() bool { return owner.catalog.Level() == format.Latest })

		partitions, err := owner.pool.Map(t.Context(), "/local/q.fifo")
		testcheck.Must(t, err)
		partition, _ := partitions.ForGroup("g")
		for n, m := range []*fleetMember{owner, lagging} {
			want := codec.UniqueSequenceNumber(partition, int64(3+n))
			sent := m.sendNumbered(queue, "g", fmt.Sprint(n))
			if _, received := m.takeNumbered(queue); sent != want || received != want {
				t.Errorf("after the upgrade, %s gives the numbers %s and %s, want %s", m.name, sent, received, want)
			}
		}
		if lagging.catalog.Level() == format.Latest {
			t.Error("the catalog of the other gateway has not lagged")
		}
	})
}
