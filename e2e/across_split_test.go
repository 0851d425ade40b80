//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
)

// TestOrderAcrossSplit splits the partition of a FIFO queue while one message of a group is in flight and another
// waits. The group's next message goes to a child. Neither may be delivered until the first is deleted.
func TestOrderAcrossSplit(t *testing.T) {
	eachDeployment(t, func(t *testing.T, d *Deployment) {
		const name, group = "ordered.fifo", "held"
		db := d.YDB(t)
		q := d.Actions(t, jsonProtocol).Create(t, name, attributes{"VisibilityTimeout": "600", "YdbMaxActivePartitions": "2"})
		q.Send("1", inGroup(group, "1"))
		q.Send("2", inGroup(group, "2"))
		first := q.ReceiveOne()

		topic := d.topicOf(name)
		splitEarly(t, db, topic)
		padding := strings.Repeat("x", 16<<10)
		sent := 0
		testcheck.Eventually(t, 2*time.Minute, "a split", func() bool {
			sent++
			q.Send(padding, inGroup(fmt.Sprint("other-", sent), fmt.Sprint("other-", sent)))
			return partitions(t.Context(), t, db, topic) > 1
		})
		q.Send("3", inGroup(group, "3"))

		// receive deletes the messages of the other groups, and returns those of the held one.
		receive := func() (held []types.Message) {
			for _, m := range q.Receive(10, 1) {
				if m.Attributes["MessageGroupId"] == group {
					held = append(held, m)
					continue
				}
				q.Delete(m)
				sent--
			}
			return held
		}
		quietUntil := time.Now().Add(3 * time.Second)
		testcheck.Eventually(t, time.Minute, "the messages of the other groups", func() bool {
			if early := receive(); len(early) > 0 {
				t.Fatalf("the group delivered %v while %s is in flight", bodies(early), aws.ToString(first.Body))
			}
			return sent == 0 && time.Now().After(quietUntil)
		})

		q.Delete(first)
		order := []string{aws.ToString(first.Body)}
		testcheck.Eventually(t, time.Minute, "the rest of the group", func() bool {
			got := receive()
			order = append(order, bodies(got)...)
			q.Delete(got...)
			return len(order) >= 3
		})
		if !slices.Equal(order, []string{"1", "2", "3"}) {
			t.Errorf("the group was delivered in the order %v", order)
		}
	})
}

// TestCommitsAcrossSplit splits one of a queue's two partitions under load. The children must be committed while
// the load continues, so that no idle period can hide a read session whose commits on them wait forever.
func TestCommitsAcrossSplit(t *testing.T) {
	const name, consumer = "committed", "commits"
	eachDeployment(t, func(t *testing.T, d *Deployment) {
		db := d.YDB(t)
		q := d.Actions(t, jsonProtocol).Create(t, name, attributes{
			"VisibilityTimeout": "600", "YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "3",
		})
		round := func(body string) {
			const groups = 16
			for g := range groups {
				q.Send(body, inGroup(fmt.Sprint("g", g), ""))
			}
			q.Delete(q.ReceiveAll(groups)...)
		}
		round("before the split")

		topic := d.topicOf(name)
		splitEarly(t, db, topic)
		testcheck.Eventually(t, 2*time.Minute, "a split", func() bool {
			round(strings.Repeat("x", 8<<10))
			return partitions(t.Context(), t, db, topic) > 2
		})
		testcheck.Eventually(t, 45*time.Second, "a commit on every child that has messages", func() bool {
			round("after the split")
			pass(t, 200*time.Millisecond)
			committed := 0
			for _, p := range describePartitions(t.Context(), t, db, topic, consumer) {
				if len(p.Parents) == 0 || p.End == 0 {
					continue
				}
				if p.Committed == 0 {
					return false
				}
				committed++
			}
			return committed > 0
		})
		testcheck.Eventually(t, time.Minute, "the commits of all partitions", func() bool { return allCommitted(t, db, topic, consumer) })
	}, "--consumer", consumer)
}
