package consumer_test

import (
	"testing"
	"time"
)

// Some servers commit a parent to its end with the first commit on its child. The consumer must not commit on a
// child while a message of the parent is unfinished, or that message is lost.
func TestChildCommitKeepsParentMessages(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		s.control.CommitAncestors()
		s.write(0, plain("parent")...)
		s.must(s.control.Split(topic, 0))
		s.write(1, plain("child")...)
		q := s.standard()
		s.delete(q, s.want(q, "parent", "child")["child"])
		after(t, 30*time.Second)
		if got := s.committed(topic, shared, 0); got != 0 {
			t.Errorf("the parent is committed to %d while its message is in flight", got)
		}

		s.restart()
		after(t, time.Minute)
		q = s.standard()
		s.delete(q, s.want(q, "parent")["parent"])
		after(t, 30*time.Second)
		if parent, child := s.committed(topic, shared, 0), s.committed(topic, shared, 1); parent != 1 || child != 1 {
			t.Errorf("the parent is committed to %d and the child to %d, want 1 and 1", parent, child)
		}
	})
}
