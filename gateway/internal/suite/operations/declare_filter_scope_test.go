package operations_test

import (
	"fmt"
	"strings"
	"testing"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestDeclaredFilterWarnsOfItsStoredScope(t *testing.T) {
	t.Parallel()
	const (
		policy = `{"status":["paid"]}`
		remedy = "FilterPolicyScope: MessageAttributes"
	)

	for name, c := range map[string]struct {
		storedScope string
		attributes  teststack.Attributes
		warnings    int
	}{
		"no scope":          {"MessageBody", teststack.Attributes{"FilterPolicy": policy}, 1},
		"a declared scope":  {"MessageBody", teststack.Attributes{"FilterPolicy": policy, "FilterPolicyScope": "MessageBody"}, 0},
		"no policy":         {"MessageBody", nil, 0},
		"an empty policy":   {"MessageBody", teststack.Attributes{"FilterPolicy": "{}"}, 0},
		"the default scope": {"MessageAttributes", teststack.Attributes{"FilterPolicy": policy}, 0},
	} {
		log := new(testcheck.Log)
		teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
			s.Declare(teststack.DeclaredSubscription("t", teststack.Attributes{"FilterPolicy": `{"a":[1]}`, "FilterPolicyScope": c.storedScope}))

			file := teststack.DeclaredSubscription("t", c.attributes)
			if got := s.ReviewDeclarations(file, "off"); strings.Count(fmt.Sprint(got), remedy) != c.warnings {
				t.Errorf("%s: the review gives %q, want %d warnings", name, got, c.warnings)
			}

			s.Declare(file)
			if log.Count(remedy, "queue q to SNS topic t") != c.warnings {
				t.Errorf("%s: want %d warnings in the log: %s", name, c.warnings, log)
			}
			s.WantStoredAttribute(entry.Subscription("t", "q"), "FilterPolicyScope", c.storedScope)
		})
	}
}

func TestScopeWarningDoesNotWaitForLaterTopics(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.Declare(teststack.DeclaredSubscription("t", teststack.Attributes{"FilterPolicy": `{"a":[1]}`, "FilterPolicyScope": "MessageBody"}))

		file := teststack.DeclaredSubscription("t", teststack.Attributes{"FilterPolicy": `{"b":[1]}`})
		file.Topics = append(file.Topics, declared.Topic{Name: "later", Subscriptions: []declared.Subscription{{Queue: "missing"}}})

		err := s.TryDeclare(file)
		if err == nil || log.Count("FilterPolicyScope: MessageAttributes") != 1 {
			t.Errorf("got %v, want an error for the later topic, and one warning in the log: %s", err, log)
		}
	})
}
