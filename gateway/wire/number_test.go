package wire

import (
	"testing"

	"sqsgate/gateway/api"
)

func TestIntegerMayBeWrittenAsAnyWholeNumber(t *testing.T) {
	for text, want := range map[string]api.Int{
		"2.0": {Value: 2, Set: true}, "2e1": {Value: 20, Set: true}, "-0.0": {Set: true}, "-1.50E+1": {Value: -15, Set: true},
		"9007199254740993": {Value: 1<<53 + 1, Set: true},
		"2.5":              {}, "2e-1": {}, "1e999": {}, "-1e19": {}, "9007199254740993.0": {}, "2.": {},
	} {
		var got api.Int
		p := parser{buf: []byte(text)}
		if err := p.int(&got); got != want || (err == nil) != want.Set {
			t.Errorf("%s: got %v and the error %v, want %v", text, got, err, want)
		}
	}
}
