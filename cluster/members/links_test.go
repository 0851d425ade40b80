package members_test

import (
	"slices"
	"testing"

	"sqsgate/cluster/members"
)

// Every combination of one-way cuts between four gateways leaves a member that is not cut off, and a member is
// cut off exactly if some request that it forwards cannot arrive.
func TestEveryCombinationOfCuts(t *testing.T) {
	t.Parallel()
	names := []string{"c", "a", "d", "b"} // oldest first
	const links = 4 * 3
	for cuts := range 1 << links {
		var all []registration
		link := 0
		for from, name := range names {
			var failed []byte
			for to := range names {
				if to == from {
					continue
				}
				if cuts&(1<<link) != 0 {
					failed = append(failed, byte(to+1))
				}
				link++
			}
			all = append(all, active(byte(from+1), name, failed...))
		}
		roster := members.NewRoster(all)
		ready := 0
		for _, m := range roster.Members() {
			err := roster.CutOff(m.ID)
			if arrive := allRequestsArrive(roster, m); arrive != (err == nil) {
				t.Fatalf("cuts %012b: all requests of %s arrive: %t, but CutOff returns %v", cuts, m.Name, arrive, err)
			}
			if err == nil {
				ready++
			}
		}
		if ready == 0 {
			t.Fatalf("cuts %012b: none of %v is ready", cuts, roster.Members())
		}
	}
}

// allRequestsArrive routes a request to each member as package homes does.
func allRequestsArrive(roster *members.Roster, from members.Member) bool {
	connects := func(from, to members.Member) bool {
		g, _ := roster.Registration(from.ID)
		return g.Probes[to.ID] == ""
	}
	list := roster.Members()
	for _, owner := range list {
		if connects(from, owner) {
			continue
		}
		relay := slices.IndexFunc(list, func(m members.Member) bool { return m != from && m != owner && connects(from, m) })
		if relay < 0 || !connects(list[relay], owner) {
			return false
		}
	}
	return true
}
