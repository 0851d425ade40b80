package sqs_test

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// sendNumbered sends a message to a FIFO queue, and returns its sequence number.
func sendNumbered(s *teststack.Stack, queueURL, group, body string) string {
	s.T.Helper()
	sent := s.Call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": group, "MessageDeduplicationId": body})
	return teststack.Text(sent["SequenceNumber"])
}

// takeNumbered receives and deletes one message, and returns its body and its sequence number.
func takeNumbered(s *teststack.Stack, queueURL string) (body, number string) {
	s.T.Helper()
	got := teststack.MessagesOf(s.Call("ReceiveMessage", object{"QueueUrl": queueURL, "WaitTimeSeconds": 5, "AttributeNames": []string{"SequenceNumber"}}))
	if len(got) != 1 {
		s.T.Fatalf("received %d messages, want 1", len(got))
	}

	s.Call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": got[0]["ReceiptHandle"]})
	return teststack.Text(got[0]["Body"]), teststack.Text(teststack.Nested(got[0], "Attributes")["SequenceNumber"])
}

func TestSequenceNumbersDifferAcrossPartitions(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const groups = 12
		queue := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "2"})
		bodies := make(map[string]string) // by number
		last := make(map[string]string)   // by group
		for n := range 2 * groups {
			if n == groups {
				testcheck.Must(t, s.Control.Split("/local/q.fifo", 0))
				testcheck.Must(t, s.Control.Split("/local/q.fifo", 1))
			}

			group := fmt.Sprint("g", n%groups)
			number := sendNumbered(s, queue, group, fmt.Sprint(n))
			if bodies[number] != "" || number <= last[group] {
				t.Fatalf("message %d has the number %s. That of message %q is the same, and its group was at %s", n, number, bodies[number], last[group])
			}
			bodies[number] = fmt.Sprint(n)
			last[group] = number
		}

		for range 2 * groups {
			if body, number := takeNumbered(s, queue); bodies[number] != body {
				t.Errorf("message %s was received with the number %s, which its send did not return", body, number)
			}
		}
	})
}

func TestPublicationsHaveDifferentSequenceNumbers(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const groups = 12
		queue := s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t.fifo", nil)
		_, _, err := s.SNS().Subscribe(t.Context(), topic.Name, "q", nil)
		testcheck.Must(t, err)
		testcheck.Must(t, s.Control.Split(topic.Entry.Topic, 0))

		bodies := make(map[string]string) // by number
		for _, n := range teststack.Numbers(0, groups) {
			got, err := s.Do(t.Context(), s.SNSRequest("Publish",
				"TopicArn", teststack.TopicARNPrefix+topic.Name, "Message", n, "MessageGroupId", n, "MessageDeduplicationId", n))
			testcheck.Must(t, err)
			var response struct {
				Number string `xml:"PublishResult>SequenceNumber"`
			}
			testcheck.Must(t, xml.Unmarshal(got.Body, &response))
			bodies[response.Number] = n
		}

		testcheck.Elapse(5 * time.Second)
		delivered := s.Drain(queue)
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
