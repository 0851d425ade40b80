package sns

import "testing"

func TestRepeatedSubscriptionComparesNumbersAsFiltersDo(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{`{"n":[1],"s":["x",null,true]}`, `{"s":["x",null,true], "n":[1.0]}`, true},
		{`{"n":[100]}`, `{"n":[1e2]}`, true},
		{`{"n":[9007199254740993]}`, `{"n":[9007199254740993.0]}`, true},
		{`{"n":[9007199254740993]}`, `{"n":[9007199254740992]}`, false},
		{`{"n":[{"numeric":["<",-9007199254740993]}]}`, `{"n":[{"numeric":["<",-9007199254740992]}]}`, false},
		{`{"n":[1e999]}`, `{"n":[2e999]}`, false},
		{`{"n":[1]}`, `{"n":["1"]}`, false},
		{`{"n":[1]}`, `{"n":[1,2]}`, false},
		{`{"n":[]}`, `{"n":{}}`, false},
		{`{"n":[1]}`, `{"n":[1]}]`, false},
		{`{"n":[1]}`, ``, false},
	} {
		a := map[string]string{AttrFilterPolicy: c.a}
		b := map[string]string{AttrFilterPolicy: c.b}
		for _, err := range []error{CheckRepeatedSubscription(a, a, b), CheckRepeatedSubscription(b, b, a)} {
			if (err == nil) != c.same {
				t.Errorf("%s and %s: got %v, want equality to be %v", c.a, c.b, err, c.same)
			}
		}
	}
}
