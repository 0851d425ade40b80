// Package query decodes the parameters of AWS's Query protocol, which SQS and SNS share.
//
// A Form takes ownership of the request body and unescapes it in place. Values refer to that
// buffer, so it must not be reused. The number of parameters and of list members is bounded.
package query
