// Package packed decodes untrusted MessagePack with bounded memory. Use Unmarshal instead of
// calling UnmarshalMsg directly.
//
// The msgp library allocates as many elements as an array header declares, so eight bytes of
// input can allocate gigabytes. Unmarshal first checks all declared lengths against the input.
package packed
