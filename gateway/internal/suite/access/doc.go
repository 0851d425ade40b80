// Package access tests access control for SQS and SNS. Signatures, the permissions and limits of access keys, queue
// and topic policies, and the audit log belong here.
package access
