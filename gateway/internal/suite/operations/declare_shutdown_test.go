package operations_test

import (
	"context"
	"testing"
	"time"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestStalledDeclarationLeavesTimeForTheShutdown(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]teststack.Declarations{
		"a new subscription":  teststack.DeclaredSubscription("t", nil),
		"a changed attribute": teststack.DeclaredQueue("q", teststack.Attributes{"VisibilityTimeout": "5"}),
	} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			s.CreateQueue("q", nil)
			s.Declare(teststack.Declarations{Topics: []declared.Topic{{Name: "t"}}})
			defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				return topicd.Fault{Drop: p.Method == "StreamWrite"}
			})()

			ctx, stop := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, stop)
			began := time.Now()
			err := s.Server.Declarer().DeclareAll(ctx, file.Queues, file.Topics)

			if took := time.Since(began); err == nil || took != 3*time.Second {
				t.Errorf("%s: got %v after %v, want an error after 3s", name, err, took)
			}
		})
	}
}
