// Package handler implements the SNS actions: topics (topics.go), subscriptions (subscriptions.go) and publishing
// (publish.go). Each action authorizes its caller, applies the rules of package sns, and calls the broker. The package
// does not read or write HTTP: package gateway authenticates and decodes a request, sets its deadline, and encodes
// the result.
//
// The subscriptions of the configuration pass the same checks (declared.go). Their call is nil, which has every
// permission.
//
// A [Handler] has no state, goroutines or locks of its own.
package handler
