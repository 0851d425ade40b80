package codec

import (
	"testing"

	"sqsgate/internal/testing/testbody"
)

func benchmarkBodies(b *testing.B, scan func(body []byte)) {
	for _, sample := range testbody.Samples() {
		b.Run(sample.Name, func(b *testing.B) {
			body := []byte(sample.Text)
			b.SetBytes(int64(len(body)))
			for b.Loop() {
				scan(body)
			}
		})
	}
}

func BenchmarkValidBody(b *testing.B) {
	benchmarkBodies(b, func(body []byte) { ValidBody(body) })
}

func BenchmarkResponseBytes(b *testing.B) {
	benchmarkBodies(b, func(body []byte) { ResponseBytes(Record{Codec: Raw, Data: body}, 0) })
}
