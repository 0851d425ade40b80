package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// translate returns the queues of a file on one line, and its notes.
func translate(t *testing.T, name, text string) (queues, notes string, err error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := ReadFile(path, "")
	if err != nil {
		return "", "", err
	}
	words := strings.Fields(p.Region + " " + p.Account)
	if p.AutoCreate {
		words = append(words, "auto")
	}
	for _, q := range p.Queues {
		words = append(words, q.Name)
		for _, m := range []map[string]string{q.Attributes, q.Tags} {
			if len(m) > 0 {
				words = append(words, strings.TrimPrefix(fmt.Sprint(m), "map"))
			}
		}
	}
	return strings.Join(words, " "), strings.Join(p.all(), "\n"), nil
}

func TestFiles(t *testing.T) {
	const (
		region  = "aws.region = r\n"
		local   = "Local:\n  Region: r\n  AccountId: '000000000001'\n  QueueAttributeDefaults: {MaximumMessageSize: 1048576}\n"
		redrive = `[RedrivePolicy:{"deadLetterTargetArn":"arn:aws:sqs:r:000000000000:%s","maxReceiveCount":2}]`
	)
	for _, c := range []struct{ name, text, queues, note string }{
		{
			"hyphens.conf", region + `aws.account-id = 111122223333, queues.a { fifo = false, default-visibility-timeout = 91 seconds,
			receive-message-wait = 17s, message-retention-period = 10 days, maximum-message-size = 64K, created = 1 }`,
			"r 111122223333 a [MaximumMessageSize:65536 MessageRetentionPeriod:864000 ReceiveMessageWaitTimeSeconds:17 VisibilityTimeout:91]", "",
		},
		{"old-key-wins.conf", region + "queues.a { defaultVisibilityTimeout = 5s, default-visibility-timeout = 9s }", "r a [VisibilityTimeout:5]", ""},
		{
			"dead-letters.conf", region + "queues { a.dead-letters-queue { name = b, max-receive-count = 2 }, b {} }",
			"r a " + fmt.Sprintf(redrive, "b") + " b", "",
		},
		{
			"fifo-dead-letters.conf", region + `queues { "a.fifo" { fifo = true, deadLettersQueue { name = b, maxReceiveCount = 2 } }, b {} }`,
			"r a.fifo " + fmt.Sprintf(redrive, "b.fifo") + " b b.fifo", `"deadLettersQueue" names "b", but a FIFO queue needs`,
		},
		{"mixed.conf", region + `queues.a.deadLettersQueue { name = "b.fifo", maxReceiveCount = 2 }`, "r a", "must be another queue of the same type"},
		{"no-queues.conf", region + "rest-sqs.enabled = true", "r", "has no queues"},
		{"braces.conf", "{" + region + "queues.a {}} # the end\n", "r a", ""},
		{"no-region.conf", "queues.a {}", "a", "instead of elasticmq"},
		{"milliseconds.conf", region + "queues.a.defaultVisibilityTimeout = 30", "r a [VisibilityTimeout:0]", "is 30ms, which is rounded down"},
		{"misspelled.conf", region + "queues.a.deadLetterQueue.name = b", "r a", `"deadLetterQueue" is left out: ElasticMQ has no such section`},
		{"misspelled-count.conf", region + "queues.a.dlq { name = b, max-receive-count = 2 }", "r a", "is spelled deadLettersQueue"},
		{"misspelled-name.conf", region + "queues.a.dead_letter_queue.name = b", "r a", "is spelled deadLettersQueue"},
		{"dot.conf", region + "queues.a.dead { delay = 1s }", "r a", "a queue name with a dot must be in quotes"},
		{"not-fifo.conf", region + `queues { "a.fifo" {} }`, "r a.fifo", "its name makes it a FIFO queue"},
		{"on-demand.conf", region + "queues.a {}, auto-create-queues { enabled = true, template.delay = 1s }", "r auto a", "template is left out"},
		{"relaxed.conf", region + "queues.a {}, rest-sqs.sqs-limits = relaxed", "r a", "sqs-limits is relaxed"},
		{"storage.conf", region + "queues.a {}, queues-storage.enabled = true", "r a", `"queues-storage": what ElasticMQ has stored`},
		{"aws.conf", region + "queues.a {}, aws.account = 1", "r a", `["aws.account"] are left out`},
		{
			"substitutions.conf", region + `queues { a { delay = ${queues.a.tags.n} seconds, tags.n = 1 }
			b = ${queues.a} { tags.n = """x//y""" } }, queues.a.tags.n = 2, queues.b = ${queues.b} { tags.m = "null" }`,
			`r a [DelaySeconds:2] [n:2] b [DelaySeconds:2] [m:null n:x//y]`, "",
		},
		{"variable.conf", region + "queues.a { delay = 1s, delay = ${?DELAY} }", "r a [DelaySeconds:1]", `"${?DELAY}" is not resolved`},
		{"own-key.conf", region + "queues.a {}, path = a, path = ${path}b", "r a", "extends the text of its own key"},
		{"append.conf", region + "queues.a {}, pekko.loggers += x", "r a", `["pekko"] are left out`},
		{"carriage-returns.conf", "aws.region = r # caf\xe9\rqueues {\r  a {}\r}\r", "r a", ""},
		{"section.yaml", local + "  Queues: [{Name: a, Extra: {Owner: shop}}]", "r 000000000001 a", `queue "a": "Extra" is left out`},
		{"ignored.yaml", local + "  Queues: [{Name: a, DelaySeconds: 3}]", "r 000000000001 a [DelaySeconds:3]", "although GoAWS ignores it"},
		{"twice.yaml", local + "  Queues: [{Name: a}]\n  Queues: [{Name: b}]", "r 000000000001 b", `line 5: "Queues" is left out`},
		{"fifo.yaml", local + "  Queues: [{Name: a.fifo}]", "r 000000000001 a.fifo", "FIFO queues always deduplicate"},
		{"protocol.yaml", local + "  Topics: [{Name: t, Subscriptions: [{Protocol: queue, QueueName: a}]}]", "r 000000000001 a", ""},
	} {
		queues, notes, err := translate(t, c.name, c.text)
		if err != nil || queues != c.queues || !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%s: got %q, notes %q, error %v\nwant %q, note %q", c.name, queues, notes, err, c.queues, c.note)
		}
	}
}

func TestByteCount(t *testing.T) {
	for text, want := range map[string]string{
		"2048": "2048", "2048 bytes": "2048", "256K": "262144", "256k": "262144", "256 kB": "256000", "256KiB": "262144",
		"0.5M": "524288", "1 MB": "1000000", "2 kibibytes": "2048", "2 kilobytes": "2000", "2 boxes": "2 boxes",
	} {
		if got := byteCount(text); got != want {
			t.Errorf("%q is %s, want %s", text, got, want)
		}
	}
}

func TestSubstitutionsAreBounded(t *testing.T) {
	if _, _, err := translate(t, "a.conf", "a = "+strings.Repeat("${a}", 100)); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("error: %v", err)
	}
}

func TestOtherFilesAreRejected(t *testing.T) {
	repeated := "- &a " + strings.Repeat("x", 1<<16) + "\n- [" + strings.Repeat("*a,", 1<<8) + "]\n"
	for _, c := range []struct{ name, text, want string }{
		{"init.sh", "#!/bin/bash\nawslocal sqs create-queue --queue-name jobs\n", "init.sh: not an ElasticMQ configuration: line "},
		{"unmarked.conf", "a\x00{\x00}\x00\n\x00", "unmarked.conf: not an ElasticMQ configuration: line "},
		{"messages.jsonl", "{\"id\": \"A\"}\n{\"id\": \"B\"}\n", "line 2: expected the end of the file"},
		{"aliases.yaml", repeated, "aliases.yaml: line 2: the aliases make the file larger than 16 MiB"},
	} {
		if _, _, err := translate(t, c.name, c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %.200v, want %q", err, c.want)
		}
	}
}

func TestFilesWithAByteOrderMark(t *testing.T) {
	testcheck.InEachEncoding(t, func(t *testing.T, save func(string) string) {
		for _, text := range []string{"queues.jobs {}\r\n", "Local:\r\n  Queues:\r\n    - Name: jobs\r\n"} {
			plan, err := ReadFile(save(text), "")
			testcheck.Must(t, err)
			if len(plan.Queues) != 1 || plan.Queues[0].Name != "jobs" {
				t.Errorf("%q: got the queues %v, want jobs", text, plan.Queues)
			}
		}
	})
}
