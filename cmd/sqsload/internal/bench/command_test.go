package bench

import "testing"

func TestOnlyAcceptsBothNamesOfAScenario(t *testing.T) {
	for name, want := range map[string]string{
		"cycle": "life", "life": "life", "cycle-batch": "life-batch", "life-batch": "life-batch", "send": "send",
	} {
		c := Command{Only: []string{name}}
		for _, aim := range aims() {
			if got := c.wants(aim.Scenario); got != (aim.Scenario == want) {
				t.Errorf("bench --only=%s: selects %s is %t", name, aim.Scenario, got)
			}
		}
	}
}
