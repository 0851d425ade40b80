package request

import (
	"errors"
	"testing"

	"sqsgate/consumer"
	"sqsgate/gateway/broker"
	"sqsgate/partition"
)

func TestResultsOfEntriesDecideTheRequest(t *testing.T) {
	t.Parallel()
	var stored error
	throttled := partition.ErrThrottled
	budget := consumer.ErrThrottled
	uncertain := partition.ErrUnavailable
	permanent := partition.ErrRejected
	unknown := errors.New("unknown")

	type verdict struct {
		err    error
		resend bool
	}
	for name, c := range map[string]struct {
		entries        []error
		fifo, standard verdict
	}{
		"no valid entry":           {nil, verdict{}, verdict{}},
		"stored":                   {[]error{stored, stored}, verdict{}, verdict{}},
		"permanent":                {[]error{permanent}, verdict{}, verdict{}},
		"deleted queue":            {[]error{stored, partition.ErrTopicGone}, verdict{}, verdict{}},
		"throttled":                {[]error{throttled, throttled}, verdict{err: throttled}, verdict{err: throttled}},
		"permanent and throttled":  {[]error{throttled, permanent}, verdict{err: throttled}, verdict{err: throttled}},
		"uncertain and throttled":  {[]error{uncertain, throttled}, verdict{err: uncertain}, verdict{err: uncertain}},
		"stored and throttled":     {[]error{stored, throttled}, verdict{ErrPartlyThrottled, true}, verdict{resend: true}},
		"stored and at the budget": {[]error{budget, stored}, verdict{ErrPartlyThrottled, true}, verdict{resend: true}},
		"stored and uncertain":     {[]error{stored, uncertain}, verdict{err: uncertain}, verdict{}},
		"stored and denied":        {[]error{stored, partition.ErrDenied}, verdict{err: partition.ErrDenied}, verdict{}},
		"stored and unknown":       {[]error{stored, unknown}, verdict{err: unknown}, verdict{}},
		"all three":                {[]error{stored, uncertain, throttled}, verdict{err: uncertain}, verdict{resend: true}},
	} {
		var sent []broker.Sent
		for _, err := range c.entries {
			sent = append(sent, broker.Sent{Err: err})
		}
		summary := summarizeSends(sent)

		for fifo, want := range map[bool]verdict{true: c.fifo, false: c.standard} {
			if got := (verdict{summary.requestError(fifo), summary.needsResend(fifo)}); got != want {
				t.Errorf("%s, FIFO %t: got %+v, want %+v", name, fifo, got, want)
			}
		}
	}
}
