// Package api defines what both SQS protocols share: the request and result types of the actions,
// the limits, and the validation rules with AWS's error messages. Package wire decodes requests
// into these types, and package gateway validates them with the Check functions.
//
// The package does no I/O and does not depend on HTTP or topics. An Error has only a Kind and a
// message; package gateway maps kinds to error codes and HTTP statuses.
package api
