package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testsize"
)

func TestFIFOGroupsMoveInParallel(t *testing.T) {
	testsize.Slow(t)
	from, to := newServer(t, ""), newServer(t, "")
	from.create("q.fifo", values{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
	to.create("q.fifo", values{"FifoQueue": "true", "MaximumMessageSize": "1024"})

	const groups, rejected = 4, 13
	want := map[string][]string{}
	for i := range 25 * groups {
		group, body := fmt.Sprint(i%groups), fmt.Sprint(i)
		if i == rejected {
			body = strings.Repeat("x", 2000)
		}
		if i < rejected || i%groups != rejected%groups {
			want[group] = append(want[group], body)
		}
		from.send(sqs.SendMessageInput{QueueUrl: new("q.fifo"), MessageBody: &body, MessageGroupId: &group})
	}

	// The first send waits for a second one.
	alone, join := context.WithTimeout(t.Context(), 15*time.Second)
	defer join()
	var sends atomic.Int32
	to.before.Store(new(func(action string) bool {
		if isSend(action) {
			if sends.Add(1) > 1 {
				join()
			}
			<-alone.Done()
		}
		return true
	}))

	_, _, err := moveMessages(t.Context(), from, to)
	wantError(t, err, "later messages of their groups")
	wantError(t, alone.Err(), context.Canceled.Error())

	got := map[string][]string{}
	for _, m := range to.drain("q.fifo") {
		group := m.Attributes["MessageGroupId"]
		got[group] = append(got[group], *m.Body)
	}
	wantSame(t, "the groups at the target", got, want)
}
