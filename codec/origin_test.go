package codec_test

import (
	"strings"
	"testing"

	"sqsgate/codec"
)

func TestOriginLastsUntilTheNextMove(t *testing.T) {
	plain, err := codec.Encode(&codec.Message{
		Body: []byte("body"), DelaySeconds: -1,
		Attributes: []codec.Attribute{{Name: "a", DataType: "String", Value: []byte(strings.Repeat("v", 4000))}},
	})
	if err != nil {
		t.Fatal(err)
	}
	dead := codec.Undelivered(plain, codec.Origin{Subscription: "arn", Queue: "q", Reason: "x" + strings.Repeat("é", 200)})
	if got, want := codec.OriginOf(dead), (codec.Origin{Subscription: "arn", Queue: "q", Reason: "x" + strings.Repeat("é", 127)}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	m, problems := codec.Encodings{}.Decode(dead)
	if dead.Codec != codec.Envelope || problems != 0 || string(m.Body) != "body" || len(m.Attributes) != 1 || m.DeadLetterSource != "" {
		t.Errorf("a receiver gets %+v from codec %d, with %d problems", m, dead.Codec, problems)
	}
	for name, r := range map[string]codec.Record{"redriven": codec.Redriven(dead, ""), "moved": codec.Moved(dead, codec.Provenance{})} {
		if got := codec.OriginOf(r); got != (codec.Origin{}) {
			t.Errorf("the %s record keeps %+v", name, got)
		}
	}
}

func TestRedriveKeepsTheGroupOfAProducer(t *testing.T) {
	r := codec.Record{Codec: codec.Raw, ProducerID: "writer"}
	if fifo, standard := codec.Peek(codec.Redriven(r, "id")).GroupID, codec.Peek(codec.Redriven(r, "")).GroupID; fifo != "writer" || standard != "" {
		t.Errorf("the group is %q on a FIFO queue and %q on a standard queue", fifo, standard)
	}
}
