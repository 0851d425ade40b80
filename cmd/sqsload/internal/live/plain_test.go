package live

import (
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/series"
)

func TestPlain(t *testing.T) {
	var out strings.Builder
	show := Plain(&out)
	s := series.Snapshot{Phase: "measured", Point: series.Point{
		From: 2, To: 4, Backlog: 9, Calls: map[string]series.Call{"send": {Messages: 100, P99MS: 1.5}},
		Errors: map[string]int64{"a": 1, "b": 2}, Partitions: []series.Share{{ID: 0}, {ID: 1, Active: true}, {ID: 2, Active: true}},
	}}
	show(s)
	s.Splits = []series.Split{{At: 5, Parent: 0, Children: []int64{1, 2}}}
	show(s)
	show(s)
	for want, times := range map[string]int{
		"send 50/s p99 1.5 ms  partitions 2  backlog 9  errors 3": 3,
		"5s  partition 0 has split into 1 2\n":                    1,
	} {
		if n := strings.Count(out.String(), want); n != times {
			t.Errorf("%q %d times in\n%s", want, n, out.String())
		}
	}
}
