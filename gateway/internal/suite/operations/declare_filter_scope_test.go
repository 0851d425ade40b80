package operations_test

import (
	"testing"

	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/teststack"
)

func TestDeclaredFilterWithoutAScopeHasTheDefaultOne(t *testing.T) {
	t.Parallel()
	const policy, body = `{"status":["paid"]}`, "MessageBody"

	for name, c := range map[string]struct {
		attributes teststack.Attributes
		scope      string
	}{
		"the same policy":  {teststack.Attributes{"FilterPolicy": policy}, ""},
		"another policy":   {teststack.Attributes{"FilterPolicy": `{"a":[1]}`}, ""},
		"a declared scope": {teststack.Attributes{"FilterPolicy": policy, "FilterPolicyScope": body}, body},
		"no policy":        {nil, body},
		"an empty policy":  {teststack.Attributes{"FilterPolicy": "{}"}, body},
	} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			s.Declare(teststack.DeclaredSubscription("t", teststack.Attributes{"FilterPolicy": policy, "FilterPolicyScope": body}))
			warnings := 0
			if c.scope != body {
				warnings = 1
			}

			file := teststack.DeclaredSubscription("t", c.attributes)
			if got := s.ReviewDeclarations(file, "off"); len(got) != warnings {
				t.Errorf("%s: the review gives %q, want %d warnings", name, got, warnings)
			}

			s.Declare(file)
			s.WantStoredAttribute(entry.Subscription("t", "q"), "FilterPolicyScope", c.scope)
		})
	}
}
