package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// newServerBeside returns a server in whose database another application has the topic feed with a consumer.
func newServerBeside(t *testing.T, consumer string) *server {
	conn := testserver.Start(t, topicd.Options{}).Conn
	consumers := []*Ydb_Topic.Consumer{{Name: consumer, Important: true}}
	_, err := conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "/local/feed", Consumers: consumers})
	testcheck.Must(t, err)
	return newServerWith(t, gateway.Options{Conn: conn})
}

// respondAs gives the responses in which an earlier release differs, for a queue without attributes on an existing topic.
func respondAs(release, request string) (status int, body string) {
	asksDefinition := strings.Contains(request, api.AttrDefinition)
	switch {
	case release == "0.9" && asksDefinition:
		return http.StatusOK, `{"Attributes":{"YdbDefinition":"{\"existing_topic\":true}"}}`
	case release == "0.8" && asksDefinition, release == "0.3" && strings.Contains(request, "YdbShards"):
		return http.StatusBadRequest, `{"__type":"com.amazonaws.sqs#InvalidAttributeName"}`
	}
	return 0, ""
}

func TestConsumerThatWasOnlyLookedUpIsNotOpened(t *testing.T) {
	source, to := newServerBeside(t, "theirs"), newServer(t, "")
	source.sendBody("feed@theirs", "m1")

	for _, release := range []string{"current", "0.9", "0.8", "0.3"} {
		from := source.filtered(func(action, request string) (int, string) {
			if action == "ReceiveMessage" || strings.Contains(request, `"All"`) || strings.Contains(request, "Approximate") {
				t.Errorf("%s: %s opens the queue: %s", release, action, request)
			}
			return respondAs(release, request)
		})
		from.save()

		_, notes, err := moveMessages(t.Context(), from, to)
		if release == "current" {
			testcheck.Must(t, err)
			wantNotes(t, notes, `"feed@theirs": its messages are not moved, because its consumer was only looked up`)
		} else {
			wantError(t, err, `the messages of ["feed@theirs"] are not moved, because the source cannot say`)
		}
	}
	wantSame(t, "the number of definitions at the target", len(to.describeAll()), 0)

	source.set("feed@theirs", values{"VisibilityTimeout": "60"})
	_, _, err := moveMessages(t.Context(), source, to)
	wantError(t, err, "no client has received from it")
	source.wantBodies("feed@theirs", "m1")
}

func TestLookedUpConsumersDoNotStopTheMoveOfTheirTopic(t *testing.T) {
	testsize.Slow(t)
	from, to := newServerBeside(t, "analytics"), newServerBeside(t, "early")
	from.create("feed", nil)
	from.sendBody("feed@analytics", "m1")
	_, err := to.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: new("feed@early")})
	testcheck.Must(t, err)

	file, notes, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	wantNotes(t, notes, `other applications ("analytics")`, `other applications ("early")`)
	wantSame(t, "whether the file declares the consumer", strings.Contains(file, "analytics"), false)
	to.wantBodies("feed", "m1")
	from.wantBodies("feed@analytics", "m1")
}

func TestClaimedConsumerMoves(t *testing.T) {
	testsize.Slow(t)
	for _, release := range []string{"current", "0.9"} {
		source, to := newServerBeside(t, "ours"), newServer(t, "")
		source.sendBody("feed@ours", "m1")
		if release == "current" {
			source.set("feed@ours", values{"MessageRetentionPeriod": "345600"})
		} else {
			_, err := source.TagQueue(t.Context(), &sqs.TagQueueInput{QueueUrl: new("feed@ours"), Tags: values{"team": "shop"}})
			testcheck.Must(t, err)
		}

		from := source.filtered(func(_, request string) (int, string) { return respondAs(release, request) })
		_, _, err := moveMessages(t.Context(), from, to)
		testcheck.Must(t, err)
		to.wantBodies("feed@ours", "m1")
	}
}

func TestOtherApplicationsConsumersAreNamed(t *testing.T) {
	from, to := newServerBeside(t, "analytics"), newServerBeside(t, "early")
	from.create("feed", nil)
	from.create("feed@billing", nil)
	const atSource = `at the source has consumers of other applications ("analytics")`

	_, notes := from.save()
	wantNotes(t, notes, atSource)

	_, notes, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	wantNotes(t, notes, atSource, `at the target has consumers of other applications ("early")`)

	released := func(_, request string) (int, string) { return respondAs("0.9", request) }
	_, notes, err = moveMessages(t.Context(), from.filtered(released), to.filtered(released))
	testcheck.Must(t, err)
	for _, role := range []string{"source", "target"} {
		wantSame(t, "general notes about the "+role, strings.Count(notes, role+"'s release does not report"), 1)
	}
}

func TestNotesDoNotCallADeclaredConsumerOmitted(t *testing.T) {
	s := newServerBeside(t, "analytics") // It is important, so a declaration would not alter it.
	s.create("feed", nil)
	_, err := s.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: new("feed@analytics")})
	testcheck.Must(t, err)

	plan, notes := s.save()
	wantSame(t, "whether the file declares the consumer", plan.Find("feed@analytics") != nil, true)
	wantNotes(t, notes, `"feed@analytics": if its consumer is another application's, remove it from the file`)
	wantSame(t, "whether a note says that the file omits it", strings.Contains(notes, consumersOfSave), false)
}
