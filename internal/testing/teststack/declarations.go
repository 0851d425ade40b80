package teststack

import (
	"sqsgate/gateway/auth"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
)

// Declarations is what a configuration file declares.
type Declarations struct {
	Queues []declare.Queue
	Topics []declared.Topic
}

// DeclaredQueue returns the declaration of one queue.
func DeclaredQueue(name string, attributes Attributes) Declarations {
	return Declarations{Queues: []declare.Queue{{Name: name, Attributes: attributes}}}
}

// DeclaredSubscription returns the declarations of an SNS topic, the queue q, and its subscription with the given
// attributes.
func DeclaredSubscription(topic string, attributes Attributes) Declarations {
	d := DeclaredQueue("q", nil)
	d.Topics = []declared.Topic{{Name: topic, Subscriptions: []declared.Subscription{{Queue: "q", Attributes: attributes}}}}
	return d
}

// TryDeclare applies declarations, as the gateway does at startup.
func (s *Stack) TryDeclare(d Declarations) error {
	return s.Server.Declarer().DeclareAll(s.T.Context(), d.Queues, d.Topics)
}

// Declare is like [Stack.TryDeclare], but must succeed.
func (s *Stack) Declare(d Declarations) {
	s.T.Helper()
	testcheck.Must(s.T, s.TryDeclare(d))
}

// ReviewDeclarations returns the warnings about declarations under a policy mode, without applying them.
func (s *Stack) ReviewDeclarations(d Declarations, policies string) []string {
	return declare.Review(s.T.Context(), auth.Options{Catalog: s.Catalog, Policies: policies}, d.Queues, d.Topics)
}
