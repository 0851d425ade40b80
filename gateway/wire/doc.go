// Package wire decodes requests and encodes responses in the two SQS protocols: AWS JSON 1.0, and
// Query, whose responses are XML or, on request, JSON.
//
// Input decodes a request into the types of package api. Encoder writes a result or a Fault. Both
// work directly on byte slices, without reflection. An Input takes ownership of the request body
// and unescapes it in place. Decoded message bodies and attribute values refer to that buffer,
// so it must not be reused.
//
// The package defines no error codes; the caller supplies them in a Fault.
package wire
