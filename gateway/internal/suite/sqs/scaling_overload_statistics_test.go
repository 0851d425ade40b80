package sqs_test

import (
	"cmp"
	"time"

	"sqsgate/internal/ydb"
)

// This file computes the figures that the rows of scaling_overload_test.go bound.

// describe returns the numbers of the topic's active partitions and of its messages.
func (r *overloadRun) describe() (active, stored int) {
	request := ydb.DescribeRequest{Path: "/local/" + r.queue, Stats: true}
	topic, err := ydb.Describe(r.stack.T.Context(), r.stack.Conn.Topics(), request)
	if err != nil {
		r.stack.T.Fatal(err)
	}

	for _, p := range topic.Partitions {
		stored += int(p.End)
		if p.Active {
			active++
		}
	}
	return active, stored
}

// sum adds up the calls that match.
func (r *overloadRun) sum(matches func(overloadCall) bool) (total overloadCall) {
	for _, c := range r.calls {
		if matches(c) {
			total.offered += c.offered
			total.confirmed += c.confirmed
			total.failed += c.failed
		}
	}
	return total
}

// figures evaluates the calls. Rates and the senders' figures omit the first two fifths of the run, in which the
// partitions fill up.
func (r *overloadRun) figures() map[string]float64 {
	percent := func(part, whole int) float64 { return 100 * float64(part) / float64(max(1, whole)) }
	warmUp := r.length() * 2 / 5
	end := cmp.Or(r.length(), time.Since(r.start))
	seconds := (end - warmUp).Seconds()

	all := r.sum(func(overloadCall) bool { return true })
	steady := r.sum(func(c overloadCall) bool { return c.ended >= warmUp && c.ended <= end })
	_, stored := r.describe()
	if stored < all.confirmed {
		r.stack.T.Errorf("%d messages were confirmed, but only %d are stored", all.confirmed, stored)
	}

	figures := map[string]float64{
		ofCapacity:  100 * float64(steady.confirmed) / seconds / r.capacity(),
		ofStored:    percent(all.confirmed, stored),
		ofResponses: percent(all.confirmed, all.confirmed+all.failed),
	}
	for _, sender := range r.senders {
		own := r.sum(func(c overloadCall) bool { return c.sender == sender.name && (sender.job > 0 || c.began >= warmUp) })
		figures[sender.name] = percent(own.confirmed, own.offered)
		if sender.rate == 0 && sender.job == 0 {
			figures[sender.name] = float64(own.confirmed) / seconds
		}
	}
	return figures
}
