package codec

import (
	"math"
	"slices"
	"testing"
)

func billing() Recipient {
	return Recipient{Topic: "/local/orders", Consumer: "billing", SentMillis: 5999, ProducerPrefix: "dlq/00ab/1", SeqNo: math.MaxInt64}
}

func copyForBilling() Record {
	return WithRecipient(Record{Codec: Raw, Data: []byte("paid"), ProducerID: "dlq/00ab/1/0"}, billing())
}

func TestRecipientCountsOnlyForItsWrite(t *testing.T) {
	r := copyForBilling()
	if got := r.text("__sqs_recipient"); got != "/local/orders billing 5999 dlq/00ab/1 9223372036854775807" {
		t.Errorf("the item is %q", got)
	}

	for name, tt := range map[string]struct {
		topic, producer string
		seqNo           int64
		want            Recipient
	}{
		"the write itself":  {"/local/orders", "dlq/00ab/1/0", math.MaxInt64, billing()},
		"another topic":     {"/local/order", "dlq/00ab/1/0", math.MaxInt64, Recipient{}},
		"another producer":  {"/local/orders", "mirror", math.MaxInt64, Recipient{}},
		"another partition": {"/local/orders", "dlq/00ab/10/0", math.MaxInt64, Recipient{}},
		"another move":      {"/local/orders", "dlq/00ab/1/0", 7, Recipient{}},
	} {
		r.ProducerID = tt.producer
		if got, ok := RecipientOf(r, tt.topic, tt.seqNo); got != tt.want || ok != (tt.want != Recipient{}) {
			t.Errorf("%s has the recipient %+v, %t", name, got, ok)
		}
	}
}

func TestMalformedRecipientIsIgnored(t *testing.T) {
	for _, value := range []string{"", "/t", "/t c 1 p", "/t  1 p 7", "/t c -1 p 7", "/t c x p 7", "/t c 1 p +7", "/t c 1 p 7 more"} {
		r := Record{ProducerID: "p/0", Metadata: []Item{{Key: keyRecipient, Value: []byte(value)}}}
		if got, ok := RecipientOf(r, "/t", 7); ok {
			t.Errorf("%q names %+v", value, got)
		}
	}
}

func TestWhoMaySkipACopy(t *testing.T) {
	for _, tt := range []struct {
		consumer string
		created  int64
		want     bool
	}{{"shipping", 4, true}, {"shipping", 5, true}, {"shipping", 6, false}, {"shipping", 0, false}, {"billing", 4, false}} {
		if got := billing().MaySkip(tt.consumer, tt.created); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

func TestRecipientNeverCostsTheMessage(t *testing.T) {
	named := copyForBilling()
	room := MaxMetadataBytes - metadataSize(named.Metadata)
	for size, items := range map[int]int{room: 2, room + 1: 1} {
		full := Record{Metadata: []Item{{Key: "k", Value: make([]byte, size-1)}}}
		if got := len(WithRecipient(full, billing()).Metadata); got != items {
			t.Errorf("with %d bytes of metadata, the copy has %d items, want %d", size, got, items)
		}
	}

	if got, want := ResponseBytes(named, 0), ResponseBytes(Record{Codec: Raw, Data: named.Data}, 0); got != want {
		t.Errorf("the copy takes %d bytes of a response, and its original %d", got, want)
	}
}

func TestMovesDropTheRecipient(t *testing.T) {
	for _, r := range []Record{Moved(copyForBilling(), Provenance{}), Redriven(copyForBilling(), "")} {
		if slices.ContainsFunc(r.Metadata, func(item Item) bool { return item.Key == keyRecipient }) {
			t.Errorf("the metadata is %q", r.Metadata)
		}
	}
}

func FuzzRecipient(f *testing.F) {
	f.Add("/t c 1 p 7")
	f.Fuzz(func(t *testing.T, value string) {
		to, ok := parseRecipient(value)
		if !ok || len(keyRecipient)+len(value) > MaxMetadataBytes {
			return
		}

		r := WithRecipient(Record{ProducerID: to.ProducerPrefix + "/0"}, to)
		if got, _ := RecipientOf(r, to.Topic, to.SeqNo); got != to {
			t.Errorf("%+v is read as %+v", to, got)
		}
	})
}

// BenchmarkNoRecipient compares the check of an ordinary message with the parsing of its header.
func BenchmarkNoRecipient(b *testing.B) {
	r, err := EncodeStamped(&Message{GroupID: "customer-17", DeduplicationID: "order-42", SenderID: "key"}, &Stamp{})
	if err != nil {
		b.Fatal(err)
	}

	b.Run("Peek", func(b *testing.B) {
		for b.Loop() {
			Peek(r)
		}
	})
	b.Run("RecipientOf", func(b *testing.B) {
		for b.Loop() {
			RecipientOf(r, "/local/orders", 1)
		}
	})
}
