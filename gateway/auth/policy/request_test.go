package policy

import "testing"

func TestOnlyOneOfTheTagsThatDifferInCaseCounts(t *testing.T) {
	for _, c := range []struct {
		tags      map[string]string
		isSandbox bool
	}{
		{map[string]string{"stage": "live", "Stage": "sandbox"}, false},
		{map[string]string{"stage": "sandbox", "Stage": "live"}, true},
		{map[string]string{"Stage": "sandbox", "Owner": "live"}, true},
		{map[string]string{"STAGE": "live", "Stage": "sandbox", "sTage": "sandbox"}, false},
		{map[string]string{"STAGE": "sandbox", "Stage": "live", "sTage": "live"}, true},
		{nil, false},
	} {
		for kind, r := range map[string]*Request{"ResourceTag": {ResourceTags: c.tags}, "RequestTag": {RequestTags: c.tags}} {
			r.Action = "sqs:TagQueue"
			r.User = "sandbox"
			for _, test := range []string{`{"AWS:` + kind + `/stage":"sandbox"}`, `{"aws:username":"${aws:` + kind + `/stage}"}`} {
				p, err := Compile("sqs", `{"Version":"2012-10-17","Statement":[
					{"Effect":"Allow","Principal":"*","Action":"*","Condition":{"StringEquals":`+test+`}},
					{"Effect":"Deny","Principal":"*","Action":"*","Condition":{"StringNotEquals":`+test+`}}]}`)
				if err != nil {
					t.Fatal(err)
				}
				allowed, denied := p.Allows(r) != nil, p.Denies(r) != nil
				if allowed != c.isSandbox || denied == c.isSandbox {
					t.Errorf("%s with the tags %v: allowed %t and denied %t, want allowed %t", test, c.tags, allowed, denied, c.isSandbox)
				}
			}
		}
	}
}
