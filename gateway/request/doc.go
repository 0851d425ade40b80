// Package request holds the state of one SQS or SNS request, and the steps that the actions of both APIs share: sending
// messages (send.go, batch_send.go) and tracing. It does not read or write HTTP.
//
// The server creates a [Call] for each request, the action fills in its [Event], and the server records that event
// when the request ends. A Call belongs to the goroutine of its request. The package has no goroutines or locks.
package request
