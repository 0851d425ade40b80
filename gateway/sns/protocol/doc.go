// Package protocol decodes SNS requests from the parameters of the Query protocol, and encodes
// results and errors as XML.
//
// Decoders check only the syntax; package sns has the rules. Unknown parameters are ignored, as at
// AWS. Decoded messages and attribute values refer to the request's memory.
package protocol
