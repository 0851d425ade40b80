package outage

import (
	"maps"
	"math/rand/v2"
	"testing"
)

func TestMix(t *testing.T) {
	for name, c := range map[string]struct {
		large []byte
		want  map[string]int64
	}{
		"equal records": {nil, map[string]int64{"small": 500}},
		"mixed records": {[]byte("large"), map[string]int64{"small": 480, "large": 20}},
	} {
		got := make(map[string]int64)
		for _, s := range mix(rand.New(rand.NewPCG(1, 1)), 500, []byte("small"), c.large) {
			got[string(s.data)] += s.count
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
