package migrate

import "testing"

func TestFifoQueueDecidesTheKind(t *testing.T) {
	plan := new(Plan)
	plan.Add("dead.fifo", nil, nil)
	plan.Add("feed@a.fifo", map[string]string{"FifoQueue": "true", "RedrivePolicy": RedrivePolicy(plan.arn("dead.fifo"), 1)}, nil)
	plan.Add("feed@b.fifo", nil, nil)
	plan.Link(false)

	if q := plan.Find("feed@a.fifo"); !q.FIFO || q.DeadLetter != "dead.fifo" {
		t.Errorf("got %+v, want a FIFO queue with its dead-letter queue", q)
	}
	if q := plan.Find("feed@b.fifo"); q.FIFO || q.Attributes["FifoQueue"] != "false" {
		t.Errorf("got %+v, want a standard queue", q)
	}
}
