// Package native reads the queue URLs and ARNs of YDB's own SQS. It is pure, and does not know which
// queue of a gateway they name.
package native
