package policy

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// No ambiguous form may give alice access, whether it is in an Allow or in a Deny.
func TestAmbiguousFormsFailClosed(t *testing.T) {
	const (
		anyone   = `"Principal":"*",`
		users    = `{"AWS":"arn:aws:iam::111122223333:user/*"}`
		variable = `"arn:aws:sqs:us-east-2:${aws:PrincipalAccount}:queue1"`
	)
	for statement, want := range map[string]string{
		`"Principal":` + users:                                                                               "a wildcard cannot be part of the principal",
		`"NotPrincipal":` + users:                                                                            "a wildcard cannot be part of the principal",
		`"Principal":{"AWS":"1","AWS":"*"}`:                                                                  `"AWS" more than once`,
		`"Principal":"*","principal":{"AWS":"1"}`:                                                            `"Principal" more than once`,
		anyone + `"Resource":` + variable:                                                                    "fifth colon",
		anyone + `"NotResource":` + variable:                                                                 "fifth colon",
		anyone + `"Resource":"*","Resource":"x"`:                                                             `"Resource" more than once`,
		anyone + `"Condition":{"ArnLike":{"aws:PrincipalArn":"arn:aws:*:user/alice"}}`:                       "needs all six",
		anyone + `"Condition":{"ArnNotLike":{"aws:PrincipalArn":"arn:aws:*:user/alice"}}`:                    "needs all six",
		anyone + `"Condition":{"ArnLike":{"aws:PrincipalArn":"arn:*/${aws:username}"}}`:                      "needs all six",
		anyone + `"Condition":{"StringEquals":{"aws:username":"bob"},"StringEquals":{"aws:userid":"alice"}}`: `operator "StringEquals" more than once`,
		anyone + `"Condition":{"StringEquals":{"aws:username":"alice"},"StringEquals":{"aws:userid":"bob"}}`: `operator "StringEquals" more than once`,
		anyone + `"Condition":{"StringEquals":{"aws:username":"alice","aws:username":"bob"}}`:                `key "aws:username" more than once`,
	} {
		allow, deny, err := applies(`"Action":"*",`+statement, send())
		if _, ambiguous := errors.AsType[AmbiguityError](err); allow || !deny || !ambiguous || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: allows %t, denies %t, %v", statement, allow, deny, err)
		}
	}

	const rest = `"Principal":"*","Action":"*"`
	for _, text := range []string{
		document(`"Effect":"Deny","Effect":"Allow",` + rest),
		`{"Statement":{"Effect":"Deny",` + rest + `},"statement":{"Effect":"Allow",` + rest + `}}`,
		`{"Statement":{"Effect":"Deny",` + rest + `},"Statement":[]}`,
	} {
		if p, err := Compile("sqs", text); err == nil || p.Denies(send()) == nil {
			t.Errorf("%s does not deny: %v", text, err)
		}
	}
	if _, deny, _ := applies(`"Action":"*","Principal":{"AWS":"arn:aws:iam::111122223333:user/guest-*"}`, send()); deny {
		t.Error("a Deny for some users denies the others")
	}
	if allow, _, err := applies(rest+`,"Action":"*"`, send()); !allow || err != nil {
		t.Errorf("an element that is repeated with the same value: allows %t, %v", allow, err)
	}
}

func TestUnknownAddressFailsClosed(t *testing.T) {
	unknown := send(func(r *Request) { r.SourceIP = netip.Addr{} })
	for _, condition := range []string{
		`{"IpAddress":{"aws:SourceIp":"203.0.113.0/24"}}`,
		`{"NotIpAddress":{"aws:SourceIp":"203.0.113.0/24"}}`,
		`{"IpAddressIfExists":{"aws:SourceIp":"203.0.113.0/24"}}`,
		`{"StringEquals":{"aws:ResourceTag/owner":"${aws:SourceIp}"}}`,
	} {
		if allow, deny, err := applies(`"Principal":"*","Action":"*","Condition":`+condition, unknown); allow || !deny || err != nil {
			t.Errorf("%s: allows %t, denies %t, %v", condition, allow, deny, err)
		}
	}
}

func TestConstants(t *testing.T) {
	constants, err := ParseConstants([]string{"aws:PrincipalOrgID=o-1", "aws:SourceOrgID=o-1", "aws:ResourceOrgID=o-1", "aws:SourceVpce=a=", "AWS:sourcevpce=o-1"})
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string][2]bool{ // for a caller, and for SNS
		"aws:PrincipalOrgID": {true, false},
		"aws:SourceVpce":     {true, false},
		"aws:SourceOrgID":    {false, true},
		"aws:ResourceOrgID":  {true, true},
	} {
		for i, r := range []*Request{send(), send(bySNS)} {
			r.Constants = constants
			if allow, _, _ := applies(`"Principal":"*","Action":"*","Condition":{"StringEquals":{"`+key+`":"o-1"}}`, r); allow != want[i] {
				t.Errorf("%s for %s%s: allows %t", key, r.PrincipalARN, r.Service, allow)
			}
		}
	}
	for item, want := range map[string]string{
		"aws:PrincipalOrgID":                          "is not KEY=VALUE",
		"PrincipalOrgID=o-1":                          "is not KEY=VALUE",
		"aws:SourceIp=1.2.3.4":                        "cannot be set",
		"aws:SourceOwner=1":                           "cannot be set",
		"aws:ResourceTag/a=b":                         "cannot be set",
		"a:b=" + strings.Repeat("c", maxValueBytes+1): "at most",
	} {
		if _, err := ParseConstants([]string{item}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30s: %v", item, err)
		}
	}
}

func TestAbsentKeys(t *testing.T) {
	p, err := Compile("sqs", document(`"Effect":"Deny","Principal":"*","Action":"*","Resource":"arn:aws:sqs:*:*:${aws:usrname}${*}","Condition":{"StringEquals":{`+
		`"aws:PrincipalOrgID":"${aws:PrincipalTag/org, 'none'}","aws:SourceVpce":"v","AWS:SourceOwner":"1","aws:RequestTag/a":"${aws:userid}","aws:TagKeys":"a","sns:Protocol":"sqs"}}`))
	got := p.AbsentKeys(Constants{"aws:sourcevpce": {"v"}})
	if want := []string{"aws:PrincipalOrgID", "aws:PrincipalTag/org", "aws:usrname"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestInapplicable(t *testing.T) {
	for resource, want := range map[string]int{
		`"Sid":"no resource"`:                              0,
		`"Resource":["x","` + queue + `"]`:                 0,
		`"Resource":"arn:aws:sqs:*:*:q${aws:username}"`:    0,
		`"NotResource":"arn:aws:sqs:*:*:q${aws:username}"`: 0,
		`"Resource":"arn:aws:sqs:*:*:x${aws:username}"`:    1,
		`"Resource":"arn:aws:sqs:*:444455556666:queue1"`:   1,
		`"NotResource":"*"`:                                1,
	} {
		p, err := Compile("sqs", document(`"Effect":"Deny","Principal":"*","Action":"*",`+resource))
		if got := p.Inapplicable(queue); len(got) != want || err != nil {
			t.Errorf("%s: %q, %v", resource, got, err)
		}
	}
}
