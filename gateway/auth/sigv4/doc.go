// Package sigv4 authenticates requests by verifying AWS Signature Version 4, in the Authorization
// header or in the query string (presigned), against a set of static keys. Create a Verifier with
// New and call Verify, or call Check before reading the body and Prove afterwards. The resulting
// Identity reports what the key is authorized to do.
//
// The package does not sign requests or read bodies, and knows SQS actions only by name. It does
// not support chunked or unsigned payloads or asymmetric signatures (SigV4A), which SQS does not use.
//
// A signature covers the method, the path, the whole query string, the body, and the headers that
// it lists. The list must include Host, the date header and, if present, X-Amz-Target, which names
// the action.
//
// A Verifier is immutable except for its cache of derived keys, which a mutex guards. A key is
// cached only after it has verified a signature, so unauthenticated clients can neither fill the
// cache nor evict entries. The package starts no goroutines, and callers pass in the current time.
package sigv4
