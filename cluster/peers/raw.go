package peers

import (
	"fmt"

	"google.golang.org/grpc/mem"
)

// method is the service's only method: a bidirectional stream of frames.
const method = "/sqsgate.Peers/Do"

// raw is a pass-through gRPC codec, because frames are already encoded.
type raw struct{}

// Name returns the gRPC content subtype.
func (raw) Name() string { return "sqsgate-raw" }

// Marshal takes a *[]byte.
func (raw) Marshal(v any) (mem.BufferSlice, error) {
	b, ok := v.(*[]byte)
	if !ok {
		return nil, fmt.Errorf("peers: cannot marshal %T, want *[]byte", v)
	}
	return mem.BufferSlice{mem.SliceBuffer(*b)}, nil
}

// Unmarshal fills a *[]byte.
func (raw) Unmarshal(data mem.BufferSlice, v any) error {
	b, ok := v.(*[]byte)
	if !ok {
		return fmt.Errorf("peers: cannot unmarshal into %T, want *[]byte", v)
	}
	*b = data.Materialize()
	return nil
}
