package access_test

import (
	"testing"

	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const unknownPrincipalWarning = "a principal that no access key has"

func awsPrincipal(name string) string { return `{"AWS":"arn:aws:iam::000000000000:` + name + `"}` }

func TestDenyForAnUnknownPrincipalWarnsOnce(t *testing.T) {
	t.Parallel()
	statement := teststack.Statement("Deny", awsPrincipal("user/SHOPP"), "*")
	policy := teststack.Policy(statement)
	for hasKeys, want := range map[bool]int{true: 1, false: 0} {
		opts := teststack.WithPolicies(t, "deny")
		teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
			if !hasKeys {
				s.Server.SetAuth(nil, nil)
			}
			s.WantAs("ADMIN", "CreateQueue", queueWith("created", object{"Policy": policy}), "200")
			s.StoreQueue("set")
			s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("set", object{"Policy": policy}), "200")
			s.CreateSNSTopic("topic", nil)
			setTopicPolicy(s, "topic", policy, "200")
			attributes := teststack.Attributes{"Policy": policy}
			s.Declare(teststack.Declarations{
				Queues: []declare.Queue{{Name: "declared", Attributes: attributes}},
				Topics: []declared.Topic{{Name: "listed", Attributes: attributes}},
			})
			if got := opts.Log.Count(unknownPrincipalWarning); got != 5*want {
				t.Errorf("keys %v: %d warnings for five policies", hasKeys, got)
			}

			s.StoreQueue("stored", statement)
			s.Server.Policies().LogWarnings(t.Context())
			for _, name := range []string{"created", "set", "topic", "declared", "listed", "stored"} {
				if got := opts.Log.Count(unknownPrincipalWarning, ":"+name, "user/SHOPP"); got != want {
					t.Errorf("keys %v: %d warnings for %s, want %d", hasKeys, got, name, want)
				}
			}
		})
	}
}

func TestWhichPrincipalsAreUnknown(t *testing.T) {
	t.Parallel()
	opts := teststack.WithPolicies(t, "audit")
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		reloaded, err := sigv4.New(sigv4.Options{Keys: []sigv4.Key{{AccessKeyID: "NEW", Secret: "s", Principal: "intern"}}})
		testcheck.Must(t, err)
		s.Server.SetAuth(reloaded, nil)

		for statement, want := range map[string]int{
			teststack.Statement("Deny", awsPrincipal("user/intern"), "*"):                     0,
			teststack.Statement("Deny", `{"AWS":"arn:aws-cn:iam::000000000000:root"}`, "*"):   0,
			teststack.Statement("Deny", `{"AWS":"000000000000"}`, "*"):                        0,
			teststack.Statement("Deny", teststack.AnyPrincipal, "*"):                          0,
			teststack.Statement("Deny", teststack.SNSPrincipal, "*"):                          0,
			teststack.Statement("Allow", awsPrincipal("user/nobody"), "*"):                    0,
			teststack.Statement("Deny", awsPrincipal("user/NEW"), "*"):                        1,
			teststack.Statement("Deny", awsPrincipal("user/SHOP"), "*"):                       1,
			teststack.Statement("Deny", awsPrincipal("role/intern"), "*"):                     1,
			teststack.Statement("Deny", `{"AWS":"intern"}`, "*"):                              1,
			`{"Effect":"Deny","Action":"*","NotPrincipal":` + awsPrincipal("user/boss") + `}`: 1,
		} {
			before := opts.Log.Count(unknownPrincipalWarning)
			s.StoreQueue("q", statement)
			s.Server.Policies().LogWarnings(t.Context())
			if got := opts.Log.Count(unknownPrincipalWarning) - before; got != want {
				t.Errorf("%d warnings for %s, want %d", got, statement, want)
			}
		}
	})
}
