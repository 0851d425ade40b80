// Package policy compiles and evaluates the access policies of queues and SNS topics, which are written
// in AWS's IAM policy language. [Compile] returns a [Policy], which finds the statement that denies or
// allows a [Request]. The caller combines the result with the rights of the access key; see ADR 47.
//
// The package is pure: it has no I/O, clock or goroutines, and a Policy is immutable.
//
// Evaluation fails closed. Whatever part of a statement cannot be compiled or evaluated matches in a
// Deny, and does not match in an Allow. A wildcard or a variable where IAM has none counts only where a
// match takes access away.
package policy
