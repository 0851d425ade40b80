package policy

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	account = "111122223333"
	queue   = "arn:aws:sqs:us-east-2:111122223333:queue1"
	topic   = "arn:aws:sns:us-east-2:111122223333:orders"
	alice   = "arn:aws:iam::111122223333:user/alice"
)

// send is a SendMessage of the user alice.
func send(change ...func(*Request)) *Request {
	r := &Request{
		Action: "sqs:SendMessage", Resource: queue, Account: account, Region: "us-east-2", Time: time.Date(2009, 6, 30, 11, 0, 0, 0, time.UTC),
		PrincipalARN: alice, User: "alice", SourceIP: netip.MustParseAddr("203.0.113.7"), ResourceTags: map[string]string{"Owner": "alice", "empty": ""},
	}
	for _, f := range change {
		f(r)
	}
	return r
}

func bySNS(r *Request) {
	r.PrincipalARN, r.User, r.SourceIP, r.Service, r.SourceARN, r.Secure = "", "", netip.Addr{}, "sns.amazonaws.com", topic, true
}

func byRoot(r *Request) { r.PrincipalARN, r.User = rootARN(account), "" }

func document(statements ...string) string {
	return `{"Version":"2012-10-17","Statement":[{` + strings.Join(statements, "},{") + `}]}`
}

// applies reports whether a statement applies to a request as an Allow, and as a Deny.
func applies(statement string, r *Request) (allow, deny bool, err error) {
	p, err := Compile("sqs", document(`"Effect":"Allow",`+statement, `"Effect":"Deny",`+statement))
	return p.Allows(r) != nil, p.Denies(r) != nil, err
}

func TestElements(t *testing.T) {
	const anyone, all = `"Principal":"*",`, `,"Action":"sqs:*"`
	batch := send(func(r *Request) { r.Action = "sqs:SendMessageBatch" })
	for _, tt := range []struct {
		statement   string
		r           *Request
		allow, deny bool
	}{
		{`"Principal":"*"` + all, send(), true, true},
		{`"Principal":{"AWS":"*"}` + all, send(bySNS), true, true},
		{`"Principal":{"AWS":["444455556666","` + alice + `"]}` + all, send(), true, true},
		{`"Principal":{"AWS":"` + alice + `2"}` + all, send(), false, false},
		{`"Principal":{"AWS":"111122223333"}` + all, send(), false, true},
		{`"Principal":{"AWS":"arn:aws:iam::111122223333:root"}` + all, send(), false, true},
		{`"Principal":{"AWS":"111122223333"}` + all, send(byRoot), true, true},
		{`"Principal":{"AWS":"111122223333"}` + all, send(bySNS), false, false},
		{`"Principal":{"AWS":"444455556666"}` + all, send(), false, false},
		{`"Principal":{"Service":"sns.amazonaws.com"}` + all, send(bySNS), true, true},
		{`"Principal":{"Service":"s3.amazonaws.com"}` + all, send(bySNS), false, false},
		{`"Principal":{"Service":["sns.amazonaws.com","` + alice + `"],"Federated":"*"}` + all, send(), false, false},
		{`"NotPrincipal":{"AWS":["111122223333","` + alice + `"]}` + all, send(), false, false},
		{`"NotPrincipal":{"AWS":"111122223333"}` + all, send(), false, true},
		{`"NotPrincipal":{"AWS":"` + alice + `"}` + all, send(bySNS), true, true},

		{anyone + `"Action":"*"`, send(), true, true},
		{anyone + `"Action":"SQS:sendmessage"`, batch, true, true},
		{anyone + `"Action":"sqs:SendMessageBatch"`, batch, false, false},
		{anyone + `"Action":["sqs:Get*","sqs:S?nd*"]`, send(), true, true},
		{anyone + `"Action":"sqs:Send"`, send(), false, false},
		{anyone + `"NotAction":"sqs:SendMessage"`, batch, false, false},
		{anyone + `"NotAction":"sqs:ReceiveMessage"`, send(), true, true},

		{anyone + `"Resource":"` + queue + `"` + all, send(), true, true},
		{anyone + `"Resource":"arn:aws:sqs:*:111122223333:queue?"` + all, send(), true, true},
		{anyone + `"Resource":"arn:aws:sqs:*:111122223333:Queue1"` + all, send(), false, false},
		{anyone + `"Resource":"arn:aws:sqs:*:*:${aws:ResourceTag/name, 'queue1'}"` + all, send(), true, true},
		{anyone + `"NotResource":"` + queue + `"` + all, send(), false, false},
		{anyone + `"NotResource":"` + queue + `2"` + all, send(), true, true},
	} {
		if allow, deny, err := applies(tt.statement, tt.r); allow != tt.allow || deny != tt.deny || err != nil {
			t.Errorf("%s for %s%s: allows %t, denies %t, %v", tt.statement, tt.r.PrincipalARN, tt.r.Service, allow, deny, err)
		}
	}
}

// The first cases of each group are the conditions of the examples in AWS's SQS and SNS guides.
func TestConditions(t *testing.T) {
	user, sns := send(), send(bySNS)
	subscribe := send(func(r *Request) { r.Protocol, r.Endpoint = "sqs", queue })
	tagged := send(func(r *Request) {
		r.ResourceTags = map[string]string{"arn": "arn:aws:s3:::a:b", "tls": "False", "seal": "QQ=="}
	})
	tagging := send(func(r *Request) {
		r.RequestTags, r.TagKeys = map[string]string{"env": "prod", "b": "1"}, []string{"b", "env"}
	})
	for _, tt := range []struct {
		operator, key, value string
		r                    *Request
		want                 bool
	}{
		{"ArnEquals", "aws:SourceArn", `"` + topic + `"`, sns, true},
		{"ArnEquals", "aws:SourceArn", `"` + topic + `"`, user, false},
		{"ArnLike", "aws:SourceArn", `"arn:aws:s3:*:*:bucket"`, sns, false},
		{"ArnLike", "AWS:SourceARN", `["x","arn:aws:sns:*:111122223333:ord*"]`, sns, true},
		{"ArnLike", "aws:SourceArn", `"arn:aws:sns:*:orders:*"`, sns, false},
		{"ArnLike", "aws:SourceArn", `"*"`, sns, true},
		{"ArnLike", "aws:PrincipalArn", `"${aws:PrincipalArn}*"`, user, true},
		{"ArnLike", "aws:ResourceTag/arn", `"arn:aws:s3:*:*:b"`, tagged, false},
		{"ArnLike", "aws:ResourceTag/arn", `"arn:aws:s3:*:*:a*"`, tagged, true},
		{"ArnNotEquals", "aws:SourceArn", `["x","` + topic + `"]`, sns, false},
		{"ArnNotLike", "aws:SourceArn", `"` + topic + `"`, user, true},
		{"ArnLikeIfExists", "aws:SourceArn", `"x"`, user, true},
		{"ArnLikeIfExists", "aws:SourceArn", `"x"`, sns, false},
		{"ArnLike", "aws:PrincipalArn", `"arn:aws:iam::*:user/a*"`, user, true},

		{"StringEquals", "AWS:SourceOwner", `"111122223333"`, sns, true},
		{"StringEquals", "AWS:SourceOwner", `"111122223333"`, user, false},
		{"StringEquals", "aws:SourceAccount", `111122223333`, sns, true},
		{"StringNotEquals", "aws:sourceVpce", `"vpce-1a2b3c4d"`, user, true},
		{"StringEquals", "aws:PrincipalOrgID", `"o-1"`, user, false},
		{"StringEquals", "sns:Protocol", `"https"`, subscribe, false},
		{"StringLike", "sns:Endpoint", `"*:queue1"`, subscribe, true},
		{"StringEquals", "aws:CalledViaLast", `"sqs.amazonaws.com"`, send(func(r *Request) { r.Via = "sqs.amazonaws.com" }), true},
		{"StringEquals", "aws:PrincipalAccount", `"111122223333"`, user, true},
		{"StringEquals", "aws:PrincipalAccount", `"111122223333"`, sns, false},
		{"StringEquals", "aws:PrincipalType", `"Account"`, send(byRoot), true},
		{"StringEquals", "aws:PrincipalServiceName", `"sns.amazonaws.com"`, sns, true},
		{"StringEquals", "aws:RequestedRegion", `"us-east-2"`, user, true},
		{"StringEquals", "aws:username", `"a*"`, user, false},
		{"StringEquals", "aws:userid", `"ALICE"`, user, false},
		{"StringEqualsIgnoreCase", "aws:userid", `"ALICE"`, user, true},
		{"StringNotEqualsIgnoreCase", "aws:username", `"ALICE"`, user, false},
		{"StringNotLike", "aws:username", `"b*"`, user, true},

		{"StringEquals", "aws:ResourceTag/owner", `"${aws:username}"`, user, true},
		{"StringEquals", "aws:ResourceTag/empty", `"${aws:username}"`, sns, false},
		{"StringEquals", "aws:ResourceTag/owner", `"${aws:username, 'alice'}"`, sns, true},
		{"StringLike", "aws:username", `"${*}"`, user, false},
		{"StringLike", "aws:ResourceTag/owner", `"${aws:username}"`, send(func(r *Request) { r.User = "*" }), false},
		{"StringEquals", "aws:RequestTag/env", `"prod"`, tagging, true},
		{"ForAllValues:StringEquals", "aws:TagKeys", `["env"]`, tagging, false},
		{"ForAllValues:StringEquals", "aws:TagKeys", `["env","b"]`, tagging, true},
		{"ForAllValues:StringEquals", "aws:TagKeys", `["env"]`, user, true},
		{"ForAnyValue:StringEquals", "aws:TagKeys", `["env"]`, tagging, true},
		{"ForAnyValue:StringNotEquals", "aws:TagKeys", `["env"]`, tagging, true},
		{"ForAnyValue:StringNotEqualsIfExists", "aws:TagKeys", `["env"]`, user, false},

		{"IpAddress", "AWS:SourceIp", `"203.0.113.0/24"`, user, true},
		{"NotIpAddress", "aws:SourceIp", `["192.0.2.0/24","203.0.113.7"]`, user, false},
		{"NotIpAddress", "aws:SourceIp", `"203.0.113.0/24"`, sns, true},
		{"IpAddress", "aws:SourceIp", `"203.0.113.8"`, user, false},
		{"IpAddress", "aws:SourceIp", `"2001:DB8::/32"`, send(func(r *Request) { r.SourceIP = netip.MustParseAddr("2001:db8::1") }), true},

		{"Bool", "aws:SecureTransport", `"false"`, user, true},
		{"Bool", "aws:SecureTransport", `false`, sns, false},
		{"BoolIfExists", "aws:PrincipalIsAWSService", `"false"`, sns, false},
		{"Bool", "aws:MultiFactorAuthPresent", `"false"`, user, false},
		{"Bool", "aws:SecureTransport", `"${aws:ResourceTag/tls}"`, tagged, true},
		{"Bool", "aws:ViaAWSService", `"${aws:ResourceTag/tls}"`, user, false},
		{"BinaryEquals", "aws:ResourceTag/seal", `"QQ=="`, tagged, true},
		{"BinaryEquals", "aws:ResourceTag/seal", `"Qg=="`, tagged, false},
		{"Null", "aws:SourceArn", `"true"`, user, true},
		{"Null", "aws:SourceArn", `true`, sns, false},
		{"Null", "aws:ResourceTag/empty", `"false"`, user, true},

		{"DateLessThan", "AWS:CurrentTime", `"2009-06-30T12:00Z"`, user, true},
		{"DateGreaterThan", "aws:CurrentTime", `"2009-06-30T12:00Z"`, user, false},
		{"DateEquals", "aws:CurrentTime", `"2009-06-30T13:00:00+02:00"`, user, true},
		{"DateEquals", "aws:CurrentTime", `"2009-06-30T13:00:00.000+0200"`, user, true},
		{"DateEquals", "aws:CurrentTime", `"2009-06-30T11:00:00"`, user, true},
		{"DateNotEquals", "aws:EpochTime", `"2009-06-30T11:00:00Z"`, user, false},
		{"DateGreaterThanEquals", "aws:CurrentTime", `1246359600`, user, true},
		{"DateLessThanEquals", "aws:CurrentTime", `"2009-06-30"`, user, false},
		{"NumericLessThan", "aws:EpochTime", `1246359600`, user, false},
		{"NumericLessThanEquals", "aws:EpochTime", `"1246359600"`, user, true},
		{"NumericGreaterThan", "aws:username", `0`, user, false},
		{"NumericNotEquals", "aws:MultiFactorAuthAge", `1.5`, user, true},
	} {
		condition := fmt.Sprintf(`{%q:{%q:%s}}`, tt.operator, tt.key, tt.value)
		if allow, deny, err := applies(`"Principal":"*","Action":"*","Condition":`+condition, tt.r); allow != tt.want || deny != tt.want || err != nil {
			t.Errorf("%s for %s%s: allows %t, denies %t, %v", condition, tt.r.PrincipalARN, tt.r.Service, allow, deny, err)
		}
	}
}

func TestEveryConditionMustHold(t *testing.T) {
	const statement = `"Principal":"*","Action":"*","Condition":{"DateLessThan":{"AWS:CurrentTime":"2009-06-30T12:00Z"},"IpAddress":{"AWS:SourceIp":"203.0.113.0/24"}}`
	for r, want := range map[*Request]bool{
		send(): true,
		send(func(r *Request) { r.SourceIP = netip.MustParseAddr("192.0.2.1") }): false,
		send(func(r *Request) { r.Time = r.Time.Add(time.Hour) }):                false,
	} {
		if allow, _, _ := applies(statement, r); allow != want {
			t.Errorf("from %s at %s: allows %t", r.SourceIP, r.Time, allow)
		}
	}
}

func TestDefectsFailClosed(t *testing.T) {
	const valid = `"Principal":"*","Action":"sqs:SendMessage",`
	for statement, want := range map[string]string{
		valid + `"Condition":{"BinaryEquals":{"k":"!"}}`:            `BinaryEquals cannot take the value "!"`,
		valid + `"Condition":{"Null":{"k":"${aws:username}"}}`:      `Null cannot take the value`,
		valid + `"Condition":{"NullIfExists":{"k":true}}`:           `the operator "NullIfExists" is not supported`,
		valid + `"Condition":{"DateAfter":{"k":1}}`:                 `the operator "DateAfter" is not supported`,
		valid + `"Condition":{"NotIpAddress":{"aws:SourceIp":"x"}}`: `NotIpAddress cannot take the value "x"`,
		valid + `"Condition":{"Bool":{"k":"yes"}}`:                  `Bool cannot take the value "yes"`,
		valid + `"Condition":{"DateEquals":{"k":"today"}}`:          `DateEquals cannot take the value "today"`,
		valid + `"Condition":{"StringEquals":{"k":{}}}`:             `StringEquals cannot take the value {}`,
		valid + `"Conditions":{}`:                                   `unknown field "Conditions"`,
		valid + `"Resource":5`:                                      `Resource cannot be a JSON number`,
		valid + `"Resource":["a",5]`:                                `Resource cannot be a JSON number`,
		valid + `"Sid":5`:                                           `Sid cannot be a JSON number`,
		`"Principal":{"AWS":5},"Action":"*"`:                        `Principal cannot be a JSON number`,
		valid + `"Resource":"a","NotResource":"b"`:                  `both Resource and NotResource`,
		`"Principal":{"User":"a"},"Action":"*"`:                     `"User" is not a kind of principal`,
		`"NotPrincipal":{},"Action":"*"`:                            `either Principal or NotPrincipal`,
		`"Principal":{},"Action":"*"`:                               `either Principal or NotPrincipal`,
		`"Principal":"*"`:                                           `either Action or NotAction`,
	} {
		allow, deny, err := applies(statement, send())
		if allow || !deny || err == nil || !strings.HasPrefix(err.Error(), "statement 1: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: allows %t, denies %t, %v", statement, allow, deny, err)
		}
	}
	if _, deny, _ := applies(`"Principal":"*","Action":"sqs:PurgeQueue","Condition":{"DateAfter":{"k":1}}`, send()); deny {
		t.Error("an unsupported operator widens a Deny to other actions")
	}
	if p, err := Compile("sqs", `{"Version":5}`); !errors.Is(err, ErrDocument) || p.Denies(send()) == nil {
		t.Errorf("an unreadable policy does not deny: %v", err)
	}
	for _, keys := range [][]string{make([]string, maxValues+1), {strings.Repeat("a", maxValueBytes+1)}} {
		r := send(func(r *Request) { r.TagKeys = keys })
		if allow, deny, _ := applies(valid+`"Condition":{"StringLike":{"aws:TagKeys":"*"}}`, r); allow || !deny {
			t.Errorf("%d tag keys beyond the bounds: allows %t, denies %t", len(keys), allow, deny)
		}
	}
}

func TestStatementWithoutPrincipal(t *testing.T) {
	for _, statement := range []string{`"Action":"*"`, `"Principal":null,"Action":"*"`, `"NotPrincipal":null,"Action":"*"`} {
		for _, r := range []*Request{send(), send(bySNS)} {
			allow, deny, err := applies(statement, r)
			if allow || !deny {
				t.Errorf("%s: allows %t, denies %t", statement, allow, deny)
			}
			if err == nil || err.Error() != "statement 2: it needs either Principal or NotPrincipal" {
				t.Errorf("%s: the error is %v, want one for the Deny only", statement, err)
			}
		}
	}
}

func TestVariablesNeedVersion2012(t *testing.T) {
	p, err := Compile("sqs", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"*","Condition":{"StringEquals":{"aws:username":"${aws:username}"}}}}`)
	if err != nil || p.Allows(send()) != nil {
		t.Errorf("the variable was expanded: %v", err)
	}
}

func TestStatementNames(t *testing.T) {
	const deny = `"Effect":"Deny","Principal":"*","Action":`
	p, err := Compile("sqs", document(deny+`"sqs:Get*"`, `"Sid":"no\nsends",`+deny+`"sqs:Send*"`))
	get := send(func(r *Request) { r.Action = "sqs:GetQueueUrl" })
	if got := p.Denies(get).Name + ", " + p.Denies(send()).Name; err != nil || got != `statement 1, statement "no\nsends"` {
		t.Errorf("%s, %v", got, err)
	}
}

// A matcher that backtracks would not finish this test.
func TestManyWildcards(t *testing.T) {
	p, subject := newPattern(strings.Repeat("*a", 1000)+"*b", true, false), strings.Repeat("a", maxValueBytes-1)
	if p.match(subject, nil) || !p.match(subject+"b", nil) {
		t.Error("the pattern does not depend on the last byte")
	}
}

func BenchmarkWildcards(b *testing.B) {
	for _, n := range []int{10, 100, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			p, subject := newPattern(strings.Repeat("*a", n)+"*b", true, false), strings.Repeat("xa", n)
			for b.Loop() {
				p.match(subject, nil)
			}
		})
	}
}

// FuzzPattern compares the matcher with package regexp.
func FuzzPattern(f *testing.F) {
	for _, seed := range [][2]string{{"a*b?c*", "aabbbxc"}, {"*ab*ab", "ab"}, {"**?", ""}, {"a?", "a"}, {"*?b*", "b"}, {"a*a", "a"}, {"*a?a*", "aaba"}} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, text, subject string) {
		if strings.ContainsFunc(text+subject, func(r rune) bool { return r > 127 }) {
			return
		}
		want := regexp.MustCompile("(?s)^" + strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(text)) + "$").MatchString(subject)
		if got := newPattern(text, true, false).match(subject, nil); got != want {
			t.Errorf("%q matches %q: %t", text, subject, got)
		}
	})
}

// FuzzCompile checks that any text yields a usable policy, and that editing changes no other statement.
func FuzzCompile(f *testing.F) {
	f.Add(document(`"Effect":"Deny","NotPrincipal":{"AWS":"1"},"Action":"*","Resource":"${aws:userid,'x'}*${","Condition":{"ForAnyValue:DateEquals":{"k":[1,"2009"]}}`))
	f.Add(`{"Statement":{"Effect":"Allow","Principal":"*","NotAction":[],"Condition":{"Null":{"aws:TagKeys":null}}}}`)
	f.Add(`{"Statement":[null,1]}`)
	f.Fuzz(func(t *testing.T, text string) {
		p, _ := Compile("sqs", text)
		d, err := Decode(text)
		d.Grant("added", []string{account}, "SQS", []string{"*"}, queue)
		edited, _ := Compile("sqs", d.String())
		for _, r := range []*Request{send(), send(bySNS)} {
			allows, denies := p.Allows(r) != nil, p.Denies(r) != nil
			if repeatedElement([]byte(text), "Version", "Statement") != "" && denies {
				continue // editing keeps only the last of them
			}
			if err != nil && !denies || err == nil && (allows != (edited.Allows(r) != nil) || denies != (edited.Denies(r) != nil)) {
				t.Errorf("allows %t, denies %t, %v; after a grant to the account: %s", allows, denies, err, d.String())
			}
		}
	})
}
