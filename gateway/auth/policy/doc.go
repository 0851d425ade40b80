// Package policy compiles and evaluates the access policies of queues and SNS topics, which are written in AWS's
// IAM policy language. [Compile] returns a [Policy], which finds the statement that denies or allows a [Request].
// The caller combines the result with the actions that the access key is allowed; see ADR 47.
//
// The package is pure: it has no I/O, clock or goroutines, and a Policy is immutable.
//
// Evaluation fails closed. A part of a statement that cannot be compiled or evaluated counts as
// matching in a Deny, and as not matching in an Allow. A wildcard or variable in a position where IAM
// supports none takes effect only if that restricts access.
package policy
