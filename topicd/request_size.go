package topicd

import (
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Auth"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"

	"sqsgate/topicd/internal/ingress"
)

// maxOtherRequestBytes limits every request except those of logins and write sessions. A topic with 3,000 consumers that
// have the longest names takes less than a quarter of it.
const maxOtherRequestBytes = 4 << 20

// sizedCodec limits a request by its type before it is decoded, because decoding can enlarge it a hundredfold.
type sizedCodec struct{ encoding.CodecV2 }

// Unmarshal is part of encoding.CodecV2. gRPC reports its errors as INTERNAL.
func (c sizedCodec) Unmarshal(data mem.BufferSlice, request any) error {
	limit := maxOtherRequestBytes
	switch request.(type) {
	case *Ydb_Auth.LoginRequest:
		limit = ingress.MaxLoginBytes
	case *Ydb_Topic.StreamWriteMessage_FromClient:
		limit = maxRecvBytes
	}

	if size := data.Len(); size > limit {
		return fmt.Errorf("the request of %d bytes exceeds the limit of %d bytes", size, limit)
	}
	return c.CodecV2.Unmarshal(data, request)
}
