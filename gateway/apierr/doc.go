// Package apierr maps any error to the code, HTTP status and message that a client sees. Each API has one table:
// sqs.go for SQS, and sns.go for SNS. Package broker classifies the internal errors. An unknown error becomes
// InternalFailure, and its text never reaches the client.
//
// The package has no state.
package apierr
