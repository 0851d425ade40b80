package migrate

import (
	"io"
	"strings"
	"testing"
)

// No file panics, hangs, or puts a control character into a note.
func FuzzElasticMQ(f *testing.F) {
	for _, text := range []string{
		`queues { a { delay = 1s, tags { b = "c" } } }`, "queues.\"a\\u001b[2J\" {}", `{ queues { a { deadLettersQueue {} } } }`,
		"a = [[", "a { b = ${a} }", `a = """`, "a = ${", `a = "`, "}", "queues {} ]", strings.Repeat("a.", 1000), strings.Repeat("a {", 1000),
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		plan, err := readElasticMQ(text)
		if err != nil {
			return
		}
		wantWritable(t, plan)
	})
}

// No file panics, hangs, or puts a control character into a note or an error.
func FuzzGoAWS(f *testing.F) {
	for _, text := range []string{
		"Local:\n  Region: r\n  AccountId: '1'\n  QueueAttributeDefaults: {VisibilityTimeout: 5}\n  Queues:\n  - Name: a.fifo\n  - {name: b, DelaySeconds: 1}\n",
		`L: {Queues: [{Name: a, RedrivePolicy: '{"maxReceiveCount": 1, "deadLetterTargetArn": "arn:aws:sqs:r:1:b"}'}, {Name: b}]}`,
		`L: {Topics: [{Name: t, Subscriptions: [{QueueName: a, Raw: true, FilterPolicy: '{"a": ["b"]}'}, {Protocol: http, Other: 1}]}]}`,
		`L: {Region: "\e[2J", "\e": 1, Queues: [{Name: "\e", "\e": "\e"}], Topics: [{Name: "\e", Subscriptions: [{QueueName: "\e"}]}]}`,
		"A: &a {Queues: [&q {Name: a}, *q], Queues: []}\nLocal: {<<: *a}", "L: &a {Queues: [*a]}", "L:", "", strings.Repeat("[", 1000),
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if plan, err := readGoAWS(text, ""); err != nil {
			wantPrintable(t, err.Error())
		} else {
			wantWritable(t, plan)
		}
	})
}

func wantWritable(t *testing.T, plan *Plan) {
	t.Helper()
	plan.Link(true)
	var notes strings.Builder
	if err := plan.WriteYAML(io.Discard, &notes); err != nil {
		t.Error(err)
	}
	wantPrintable(t, notes.String())
}

func wantPrintable(t *testing.T, text string) {
	t.Helper()
	if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' && r != '\n' }) {
		t.Errorf("a control character is in %q", text)
	}
}
