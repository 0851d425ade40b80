package broker

import (
	"fmt"
	"testing"
	"time"
)

func TestCooldown(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	c := newCooldown(time.Minute, func() time.Time { return now })
	if !c.mark("a") || c.mark("a") || !c.cooling("a") || c.cooling("b") {
		t.Error("a mark must hold for its name only")
	}
	now = now.Add(time.Minute)
	if c.cooling("a") || !c.mark("a") {
		t.Error("a mark must end after the period")
	}
	c.clear("a")
	if !c.mark("a") {
		t.Error("a mark that was taken back holds")
	}
	for i := range 3 * maxCooling {
		now = now.Add(time.Millisecond)
		c.mark(fmt.Sprint(i))
	}
	if len(c.last) > maxCooling {
		t.Errorf("%d names are remembered", len(c.last))
	}
	off := newCooldown(0, func() time.Time { return now })
	if first, second := off.mark("a"), off.mark("a"); !first || !second || off.cooling("a") {
		t.Error("no period, no cooldown")
	}
}
