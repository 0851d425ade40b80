package consumer

import "testing"

// Changed limits apply to later reservations.
func TestSetLimits(t *testing.T) {
	t.Parallel()
	c := &Consumer{memory: newBudget(10), aside: &asideBudget{budget: newBudget(10)}}
	if !c.memory.take(10) || c.memory.take(1) || c.aside.spare() != 10 {
		t.Error("the limit is not ten")
	}
	c.SetLimits(20, 5)
	if !c.memory.take(10) || c.memory.take(1) || c.aside.spare() != 5 {
		t.Error("the limits are not twenty and five")
	}
	c.SetLimits(5, 5)
	if c.memory.take(1) || c.memory.spare() != 0 {
		t.Error("there is room below what is taken")
	}
}
