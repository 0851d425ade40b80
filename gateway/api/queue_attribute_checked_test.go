package api

import (
	"strings"
	"testing"
)

func TestCheckedAgainst(t *testing.T) {
	for _, c := range []struct {
		set  map[string]string
		want string
	}{
		{map[string]string{AttrRetention: "60"}, ""},
		{map[string]string{AttrThroughputLimit: throughputPerGroup}, AttrDeduplicationScope},
		{map[string]string{AttrThroughputLimit: "perQueue"}, ""},
		{map[string]string{AttrDeduplicationScope: ScopeQueue}, AttrThroughputLimit},
		{map[string]string{AttrDeduplicationScope: ScopeMessageGroup}, ""},
		{map[string]string{AttrDeduplicationScope: ScopeMessageGroup, AttrThroughputLimit: throughputPerGroup}, ""},
		{map[string]string{AttrDeduplicationScope: ScopeQueue, AttrThroughputLimit: "perQueue"}, ""},
	} {
		if got := strings.Join(CheckedAgainst(c.set), " "); got != c.want {
			t.Errorf("%v is checked against %q, want %q", c.set, got, c.want)
		}
	}
}
