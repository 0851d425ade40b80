package admin_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

var markedField = regexp.MustCompile(`problem" data-field="([^"]*)">([^<]*)`)

// problemsOf submits a form that must be rejected, and returns a line for each marked field.
func problemsOf(v *teststack.Browser, path, fields string) string {
	v.T.Helper()
	form, err := url.ParseQuery(fields)
	testcheck.Must(v.T, err)
	form.Set("csrf", v.CSRF())

	var lines []string
	for _, match := range markedField.FindAllStringSubmatch(v.Request(http.StatusBadRequest, path, form).Body.String(), -1) {
		lines = append(lines, match[1]+": "+html.UnescapeString(match[2]))
	}
	return strings.Join(lines, "\n")
}

func TestConsoleMarksEachBadField(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", object{"MaximumMessageSize": "1024"})
		s.CreateQueue("f.fifo", object{"FifoQueue": "true"})
		s.CreateQueue("wide", object{"YdbMinActivePartitions": "2"})
		v := s.OpenConsole(console.Options{})
		v.Post("/ui/topics", "do", "create-topic", "name", "t")

		const tooLarge = "Message must be shorter than 1024 bytes. The body and the attributes count together."
		const queue, topic = "/ui/queues/q", "/ui/topics/t"
		for _, c := range []struct{ path, fields, want string }{
			{"/ui/", "do=create&name=n&deadLetterQueue=gone&maxReceiveCount=1", "deadLetterQueue: There is no queue named gone."},
			{queue, "do=attributes&deadLetterQueue=gone&maxReceiveCount=1", "deadLetterQueue: There is no queue named gone."},
			{"/ui/", "do=create&name=n&deadLetterQueue=f.fifo&maxReceiveCount=1", "deadLetterQueue: Dead-letter queue must be same type of queue as the source."},
			{"/ui/", "do=create&name=q&deadLetterQueue=gone&maxReceiveCount=1001", "deadLetterQueue: There is no queue named gone.\n" +
				"maxReceiveCount: Enter a whole number from 1 to 1,000.\nname: A queue named q exists already."},
			{queue, "do=attributes&DelaySeconds=-1&VisibilityTimeout=43,200&RedriveAllowPolicy=x", "DelaySeconds: Enter a whole number from 0 to 900.\n" +
				"RedriveAllowPolicy: Redrive allow policy is not a valid JSON map."},
			{queue, "do=attributes&DelaySeconds=5&was.DelaySeconds=9", "DelaySeconds: Meanwhile, this was changed to “0”."},
			{queue, "do=attributes&YdbMinActivePartitions=200", "YdbMinActivePartitions: Enter a whole number from 1 to 100."},
			{"/ui/queues/wide", "do=attributes&YdbMaxActivePartitions=1", "YdbMaxActivePartitions: The attributes are not valid: YdbMaxActivePartitions is below YdbMinActivePartitions."},
			{"/ui/", "do=create&type=fifo&name=" + strings.Repeat("x", 80), "name: Use 1 to 80 letters, digits, hyphens and underscores, " +
				"or the form directory/topic@consumer. The 5 characters of .fifo count too."},
			{"/ui/", "do=create&type=standard&name=n.fifo", "name: A name with .fifo needs the type FIFO."},
			{"/ui/topics", "do=create-topic&type=standard&name=n.fifo", "name: A name with .fifo needs the type FIFO."},
			{"/ui/", "do=create&name=q/sub", `name: No topic can be created under this name: path "/local/q" is not a directory. A changefeed must exist before its queue.`},
			{queue, "do=attributes&Policy={}", "Policy: The policy needs a Statement, and its Version must be 2012-10-17 or 2008-10-17."},
			{topic, "do=subscribe&queue=+", "queue: Enter the name or the ARN of a queue."},
			{queue, "do=send&body=x&attributes=a=" + strings.Repeat("x", 1024), "attributes: " + tooLarge + "\nbody: " + tooLarge},
			{queue, "do=tag&key=+&value=x", "key: Tag keys must be between 1 and 128 characters in length."},
			{queue, "do=send&body=" + strings.Repeat("x", 1025), "body: Message must be shorter than 1024 bytes."},
			{queue, "do=send&body=x&attributes=a:Number=x", `attributes: "x" is not a number.`},
			{queue, "do=send&body=x&attributes=a:Binary=!", `attributes: The value of "a" must be in base64.`},
			{queue, "do=send&body=x&attributes=a:Date=1", `attributes: The type of "a" must be String, Number or Binary.`},
			{queue, "do=send&body=x&attributes=a", `attributes: "a" has no value. Write one name=value on each line.`},
			{queue, "do=purge&confirm=r", "confirm: This is not the queue's name."},
			{topic, "do=subscribe&queue=f.fifo", "queue: FIFO SQS Queues can not be subscribed to standard SNS topics."},
			{topic, "do=subscribe&queue=q&deadLetterQueue=q", "deadLetterQueue: The subscribed queue cannot be the dead-letter queue."},
			{topic, "do=publish&body=x&Subject=" + strings.Repeat("x", 101), "Subject: Use at most 100 characters, without control characters."},
			{topic, "do=policy&Policy=x", "Policy: This is not valid JSON: invalid character 'x' looking for beginning of value."},
		} {
			if got := problemsOf(v, c.path, c.fields); got != c.want {
				t.Errorf("%.100s marks\n%s\nwant\n%s", c.fields, got, c.want)
			}
		}

		search := v.WantPage(http.StatusBadRequest, queue+"/messages?since=x&until=y&contains=z")
		if got := markedField.FindAllString(search, -1); len(got) != 2 {
			t.Errorf("a search with two bad times marks %q", got)
		}
	})
}

func TestConsoleAsksBeforeMessagesExpire(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("q", nil)
		for _, body := range []string{"oldest", "old", "young"} {
			testcheck.Elapse(100 * time.Second)
			s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": body})
		}
		v := s.OpenConsole(console.Options{})
		v.Post("/ui/queues/q", "do", "attributes", "MessageRetentionPeriod", "300")

		const want = "MessageRetentionPeriod: 2 messages will expire at once with a period of 1 min, and cannot be replayed."
		if got := problemsOf(v, "/ui/queues/q", "do=attributes&MessageRetentionPeriod=60&expire=150"); got != want {
			t.Errorf("after the consent to another period, got %q, want %q", got, want)
		}
		s.WantFound("q", "", "oldest", "old", "young")
		v.Post("/ui/queues/q", "do", "attributes", "MessageRetentionPeriod", "60", "expire", "60")
		s.WantFound("q", "", "young")
	})
}

func TestConsoleAsksBeforeDeletedMessagesAreLost(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "deleted")
		s.WantDrained("q", "deleted")
		testcheck.Elapse(200 * time.Second)
		v := s.OpenConsole(console.Options{})
		v.Post("/ui/queues/q", "do", "attributes", "YdbTopicRetentionSeconds", "300", "erase", "300")

		for field, effect := range map[string]string{"YdbTopicRetentionSeconds": "This shortens the topic's retention from 5 min to 1 min. ", "MessageRetentionPeriod": ""} {
			want := field + ": " + effect + "1 message can be replayed now, but not with a period of 1 min."
			if got := problemsOf(v, "/ui/queues/q", "do=attributes&"+field+"=60"); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}

		const both = "YdbTopicRetentionSeconds: Meanwhile, this was changed to “300”. This shortens"
		if got := problemsOf(v, "/ui/queues/q", "do=attributes&YdbTopicRetentionSeconds=60&was.YdbTopicRetentionSeconds=900"); !strings.HasPrefix(got, both) {
			t.Errorf("got %q, want %q", got, both)
		}
		v.Post("/ui/queues/q", "do", "attributes", "YdbTopicRetentionSeconds", "60", "erase", "60")
	})
}

func TestConsoleAsksForEachQueueOfTheTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("ev", nil)
		s.CreateQueue("ev@live", object{"MessageRetentionPeriod": "60"})
		s.Send(u, "deleted")
		s.WantDrained("ev", "deleted")
		testcheck.Elapse(200 * time.Second)
		v := s.OpenConsole(console.Options{})

		const want = "YdbTopicRetentionSeconds: This shortens the topic's retention from 1 d to 1 min. " +
			"The queue ev has the same topic. 1 message can be replayed now, but not with a period of 1 min."
		if got := problemsOf(v, "/ui/queues/ev@live", "do=attributes&YdbTopicRetentionSeconds=60"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}

		// A queue's own period does not apply to the others.
		v.Post("/ui/queues/ev@live", "do", "attributes", "MessageRetentionPeriod", "120")
		v.Post("/ui/queues/ev@live", "do", "attributes", "MessageRetentionPeriod", "60")
	})
}

// With this latency, the console cannot list all messages in time.
func TestConsoleDoesNotAskIfALongBacklogIsYoung(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	distant := teststack.Options{Server: func(o *topicd.Options) { o.Latency = 100 * time.Millisecond }}
	teststack.Run(t, distant, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.WriteRecords("/local/q", 0, "writer", slices.Repeat([]codec.Record{{Codec: codec.Raw, Data: []byte("m")}}, 30_000)...)
		s.OpenConsole(console.Options{}).Post("/ui/queues/q", "do", "attributes", "MessageRetentionPeriod", "86400")
		s.WantStoredAttribute("q", "MessageRetentionPeriod", "86400")
	})
}

func TestConsoleDiscardsNoTagThatItHasNotShown(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.Call("TagQueue", object{"QueueUrl": s.CreateQueue("q", nil), "Tags": object{"env": "prod"}})
		v := s.OpenConsole(console.Options{})
		const page, warning = "/ui/queues/q", "Meanwhile, the tag env was set to “prod”."
		fail(v, page, warning, "do", "tag", "key", "env", "value", "dev", "was.tags", "")
		fail(v, page, warning, "do", "untag", "key", "env", "was.tags", "env=test")

		v.Post(page, "do", "tag", "key", "env", "value", "prod", "was.tags", "")
		v.Post(page, "do", "tag", "key", "team", "value", "shop", "was.tags", "")
		v.Post(page, "do", "untag", "key", "env", "was.tags", "env=prod")
	})
}

func TestConsoleExplainsAStalePreview(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("q", nil)
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "x"})
		v := s.OpenConsole(console.Options{})
		preview := v.RedirectOf("/ui/queues/q/messages/delete?contains=x")
		positions := v.Attribute(preview, `name="positions" value`)

		s.Call("DeleteQueue", object{"QueueUrl": u})
		testcheck.Elapse(2 * time.Minute)
		s.CreateQueue("q", nil)
		fail(v, preview, "The queue was deleted and created again", "do", "change", "positions", positions)
	})
}

func TestConsoleCountsAFIFODeadLettersAgeFromItsMove(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("dead.fifo", object{"FifoQueue": "true"})
		s.CreateQueue("q.fifo", object{"FifoQueue": "true", "RedrivePolicy": teststack.RedrivePolicy("dead.fifo", 1)})
		s.Call("SendMessage", object{"QueueUrl": "q.fifo", "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": "d"})
		s.Receive("q.fifo", nil)
		testcheck.Elapse(2 * time.Minute)
		s.Receive("q.fifo", nil)
		testcheck.Elapse(time.Second)

		s.OpenConsole(console.Options{}).Post("/ui/queues/dead.fifo", "do", "attributes", "MessageRetentionPeriod", "60")
		s.WantDrained("dead.fifo", "m")
	})
}

func TestConsoleAcceptsWhatTheAPIDoes(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", object{"KmsMasterKeyId": "key"})
		s.SubscribeRaw(s.CreateSNSTopic("t", nil), "q")
		v := s.OpenConsole(console.Options{})

		v.Post("/ui/topics/t", "do", "publish", "body", "m", "attributes", "AWS.SNS.SMS.SenderID=shop")
		s.WantDrained("q", "m")

		v.Post("/ui/queues/q", "do", "attributes", "was.KmsMasterKeyId", "key", "was.KmsDataKeyReusePeriodSeconds", "300")
		s.WantStoredAttribute("q", "KmsMasterKeyId", "")

		if got, want := problemsOf(v, "/ui/queues/q", "do=attributes&Policy={"), "Policy: This is not valid JSON: unexpected end of JSON input."; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
