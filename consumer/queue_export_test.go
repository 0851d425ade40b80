package consumer

import "context"

// Spec returns the queue's spec, with which a test can call the methods of Consumer.
func (q *Queue) Spec() Spec { return *q.spec }

// Counts counts the messages of this open queue, as Consumer.CountsAt does.
func (q *Queue) Counts(ctx context.Context) (Counts, error) { return q.countsAt(ctx, nil) }
