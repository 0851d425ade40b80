// Package upward breaks each rule of partitionBoundary.
package upward

type (
	Consumer   struct{}
	Queue      struct{ owner *owner }
	session    struct{}
	assignment struct{}

	owner struct {
		draft  bool
		helper helper
	}
	helper        struct{ session *session }
	partitionLoop struct{}
	wake          struct{}
)

func newOwner() *owner { return &owner{draft: true} }

func (*partitionLoop) step() { lookUp() }

func lookUp() { _ = new(assignment) }

func (wake) apply(*partitionLoop) { _ = new(Consumer) }

func (q *Queue) peek() bool { return q.owner.draft }

func (*Queue) run() { _ = new(partitionLoop) }

func (*owner) publish() {}

func (q *Queue) poke() { q.owner.publish() }
