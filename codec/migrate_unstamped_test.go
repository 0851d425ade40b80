package codec

import "testing"

func TestIsUnstampedSend(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		record Record
		want   bool
	}{
		"a gateway's producer":   {Record{ProducerID: "sqsgate/a/0/0/1"}, true},
		"an anonymous send":      {Record{Metadata: []Item{{Key: keyChecked, Value: []byte("0:0")}}}, true},
		"another writer":         {Record{ProducerID: "sqsgate-importer"}, false},
		"an anonymous other one": {Record{}, false},
	} {
		if got := IsUnstampedSend(tt.record); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestCopyOfAnUnstampedSendIsNoSend(t *testing.T) {
	t.Parallel()
	r := Record{Data: []byte("b"), Metadata: []Item{{Key: keyChecked, Value: []byte("7:9")}}}
	if IsUnstampedSend(Moved(r, Provenance{FIFO: true})) || IsUnstampedSend(Redriven(r, "new")) {
		t.Error("the mark was copied to another queue")
	}
}
