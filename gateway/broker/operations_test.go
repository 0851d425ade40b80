package broker

import (
	"testing"
	"time"

	"sqsgate/consumer"
)

func TestPartOfALongPollIsNoShortPoll(t *testing.T) {
	for _, c := range []struct {
		longPoll   bool
		wait, want time.Duration
	}{
		{false, 0, 0},
		{true, 0, time.Nanosecond},
		{true, time.Second, time.Second},
	} {
		op := operation{kind: opReceive, longPoll: c.longPoll, receive: consumer.ReceiveRequest{Wait: c.wait}}
		if got := op.ownerRequest().Wait; got != c.want {
			t.Errorf("%+v: the owner waits %v", c, got)
		}
	}
}
