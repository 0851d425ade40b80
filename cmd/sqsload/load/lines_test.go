package load

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
)

func linesWithAttribute() []payload.Line {
	return []payload.Line{{Body: []byte("b"), Attributes: []codec.Attribute{{Name: "n", DataType: "String", Value: []byte("v")}}}}
}

// The fake queue and its topic store no attributes.
func TestLostAttributesAreViolations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := &fake{}
		endpoint, stop := queue.start(t)
		defer stop()

		r, err := Run(t.Context(), Options{
			Endpoint: endpoint, Scenario: Mixed, Connections: 1, Rate: 10, Duration: time.Second, Lines: linesWithAttribute(),
			Topics: &fakeTopics{queue: queue}, TopicShare: new(0.5),
		})
		testcheck.Must(t, err)
		if r.Ledger.Sent == 0 || r.Ledger.Corrupt != r.Ledger.Sent || r.Readers[0].Ledger.Corrupt != r.Ledger.Sent {
			t.Errorf("the queue has %+v, and the readers %+v", r.Ledger, r.Readers)
		}

		const want = payload.HeaderBytes + 80 + 42 // with the usual metadata, and the attribute
		if r.Stored.SQS != want || r.Stored.Topic != want {
			t.Errorf("a message is stored as %+v, want %d bytes", r.Stored, want)
		}
	})
}

func TestLinesThatTheLoadCannotSend(t *testing.T) {
	topicOnly := payload.Line{Number: 7, TopicOnly: "has 11 attributes"}
	large := func(size int) payload.Line {
		return payload.Line{Number: 7, Body: []byte("b"), Attributes: []codec.Attribute{{Value: make([]byte, size-minBody)}}}
	}
	for _, c := range []struct {
		line     payload.Line
		scenario Scenario
		share    *float64
		want     string
	}{
		{topicOnly, Cycle, nil, "line 7 of the file has 11 attributes; send all messages through the Topic API"},
		{topicOnly, Mixed, nil, "has 11 attributes"},
		{topicOnly, Cycle, new(0.99), "has 11 attributes"},
		{topicOnly, Cycle, new(1.0), ""},
		{large(maxBody / 10), CycleBatch, nil, ""},
		{large(maxBody/10 + 1), CycleBatch, nil, "use --scenario cycle"},
		{large(maxBody), Cycle, nil, ""},
		{large(maxBody + 1), Cycle, nil, "no room"},
	} {
		o := Options{Scenario: c.scenario, TopicShare: c.share, Topics: &fakeTopics{}, Lines: append(linesWithAttribute(), c.line)}.withDefaults()
		err := o.validate()
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", c.scenario, err, c.want)
		}
	}
}
