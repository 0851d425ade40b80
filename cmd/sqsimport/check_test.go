package main

import (
	"io"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

func (s *server) wantBodies(name, want string) {
	s.t.Helper()
	if got := bodies(s.drain(name)); got != want {
		s.t.Errorf("%s has %q, want %q", name, got, want)
	}
}

func (s *server) sendBody(name, body string) {
	s.t.Helper()
	s.send(sqs.SendMessageInput{QueueUrl: &name, MessageBody: &body})
}

func TestMessagesThatASendCannotKeepStay(t *testing.T) {
	list := stubMessage("c1", object{"MessageGroupId": "c"})
	list["MessageAttributes"] = object{"n": object{"DataType": "String", "StringValue": "x", "StringListValues": []string{"y"}}}
	from := newStub(t, &stubQueue{path: "/q.fifo", messages: []object{
		stubMessage("a1", object{"MessageGroupId": "a", "BodyEncoding": "gzip"}),
		stubMessage("a2", object{"MessageGroupId": "a"}),
		stubMessage("", object{"MessageGroupId": "b"}),
		list,
		stubMessage("no group", nil),
		stubMessage("d1", object{"MessageGroupId": "d"}),
	}})
	to := newServer(t, "")

	_, _, err := moveMessages(t.Context(), from.server, to)
	wantError(t, err, "5 of the received messages stay")
	wantError(t, err, `"id-a1" was rejected: SendMessage cannot keep its BodyEncoding "gzip"`)
	to.wantBodies("q.fifo", "d1")
	if got := from.deletedBodies(); got != "d1" {
		t.Errorf("deleted %q at the source, want d1", got)
	}
}

func TestQueuesOfASharedTopicStay(t *testing.T) {
	for _, role := range []string{"source", "target"} {
		t.Run(role, func(t *testing.T) {
			from, to := newServer(t, ""), newServer(t, "")
			map[string]*server{"source": from, "target": to}[role].create("shop/orders", nil)
			from.create("shop/orders@billing", nil)
			from.sendBody("shop/orders@billing", "m1")
			flags := &migrate.Flags{Source: from.url, Prefix: "shop/orders@", Messages: true, To: to.url}

			wantError(t, run(t.Context(), flags, io.Discard, io.Discard), "2 queues share the topic shop/orders at the "+role)
			to.wantBodies("shop/orders@billing", "")
			from.wantBodies("shop/orders@billing", "m1")

			// The queue is empty now, so nothing stays behind.
			testcheck.Must(t, run(t.Context(), flags, io.Discard, io.Discard))
		})
	}
}

func TestOnlyQueueOfATopicMoves(t *testing.T) {
	from := newStub(t, &stubQueue{path: "/orders@billing", messages: []object{stubMessage("m1", nil)}})
	to := newServer(t, "")
	to.create("orders2@billing", nil)

	_, _, err := moveMessages(t.Context(), from.server, to)
	testcheck.Must(t, err)
	to.wantBodies("orders@billing", "m1")
}

func TestMoveNeedsNoRightsForItsChecks(t *testing.T) {
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q", nil)
	from.sendBody("q", "m1")
	to.before.Store(new(func(action string) bool { return action != "ListQueues" && action != "SetQueueAttributes" }))

	_, notes, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	to.wantBodies("q", "m1")
	if !strings.Contains(notes, "the target denies ListQueues") || !strings.Contains(notes, "cannot verify that the target uses another topic") {
		t.Errorf("notes:\n%s", notes)
	}
}

func TestMoveWithinOneTopicIsRejected(t *testing.T) {
	options := gateway.Options{Conn: testserver.Start(t, topicd.Options{Profile: topicd.ProfileCloud}).Conn}
	from := newServerWith(t, options)
	options.Catalog.StateRoot = "second-state"
	options.Catalog.Consumer = "second"
	to := newServerWith(t, options)
	from.create("q", nil)
	from.sendBody("q", "m1")
	to.before.Store(new(func(action string) bool { return !isSend(action) })) // a move would never end

	_, _, err := moveMessages(t.Context(), from, to)
	wantError(t, err, "reads the same topic")
	from.wantBodies("q", "m1")

	to.urls["q"] = aws.String("q")
	if maxPartitions, err := to.topicSetting(t.Context(), "q", "YdbMaxActivePartitions"); err != nil || maxPartitions != 10 {
		t.Errorf("the maximum is %d, %v; want 10", maxPartitions, err)
	}
}

func TestMessagesThatWouldBePublishedAgainStay(t *testing.T) {
	from := newServer(t, "")
	from.create("q", nil)
	from.sendBody("q", "m1")
	to := newServer(t, "")
	to.create("q", nil)
	to.createTopic("fan", map[string]string{"YdbTopic": "q"})

	_, _, err := moveMessages(t.Context(), from, to)
	wantError(t, err, "would publish them again")
	from.wantBodies("q", "m1")
	to.wantBodies("q", "")
}

func TestDeadLettersWithOneMessageIDAllMove(t *testing.T) {
	var letters []object
	for _, body := range []string{"m1", "m2"} {
		letter := stubMessage(body, object{"MessageGroupId": "a", "SequenceNumber": body[1:], "DeadLetterQueueSourceArn": "arn"})
		letter["MessageId"] = "shared"
		letters = append(letters, letter)
	}
	from := newStub(t, &stubQueue{path: "/dead.fifo", attributes: map[string]string{"FifoQueue": "true"}, messages: letters})
	to := newServer(t, "")

	if _, _, err := moveMessages(t.Context(), from.server, to); err != nil {
		t.Fatal(err)
	}
	to.wantBodies("dead.fifo", "m1 m2")
}

func TestFIFOQueueDoesNotMoveToAStandardQueue(t *testing.T) {
	from := newStub(t, &stubQueue{
		path: "/feed@c.fifo", attributes: map[string]string{"FifoQueue": "true"},
		messages: []object{stubMessage("m1", object{"MessageGroupId": "a"})},
	})
	to := newServer(t, "")
	to.create("feed@c.fifo", nil)

	configuration, _, err := moveMessages(t.Context(), from.server, to)
	wantError(t, err, "but a standard queue at the target")
	to.wantBodies("feed@c.fifo", "")
	if !strings.Contains(configuration, `FifoQueue: "true"`) {
		t.Errorf("the configuration declares a standard queue:\n%s", configuration)
	}
}

func TestStandardQueueWithTheFIFOSuffixMovesToAnEmptyServer(t *testing.T) {
	const name = "feed@c.fifo"
	from := newServer(t, "")
	from.create(name, values{"VisibilityTimeout": "7"})
	from.send(sqs.SendMessageInput{QueueUrl: new(name), MessageBody: new("m1")})
	to := newServer(t, "")

	configuration, _, err := moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	to.wantBodies(name, "m1")
	attributes, err := to.settings(t.Context(), new(name))
	testcheck.Must(t, err)
	if attributes["FifoQueue"] != "" || attributes["VisibilityTimeout"] != "7" {
		t.Errorf("the target's queue has the attributes %v", attributes)
	}
	if !strings.Contains(configuration, `FifoQueue: "false"`) {
		t.Errorf("the configuration declares a FIFO queue:\n%s", configuration)
	}
}

func TestReceiveOnlyQueueIsNoTarget(t *testing.T) {
	const name = "feed@c.fifo"
	to := newStub(t, &stubQueue{path: "/" + name, attributes: map[string]string{"FifoQueue": "true"}})
	target := newEndpoint(aws.Config{Credentials: placeholderCredentials()}, to.url)
	target.urls[name] = aws.String(to.url + "/" + name)

	m := &move{name: name, fifo: true, migration: &migration{source: target, target: target}}
	wantError(t, m.checkMovable(t.Context(), io.Discard), "the target's queue only receives")
}
