package topictest

import (
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// sizeTests check large requests, large responses and the write quota.
func sizeTests(requests int) []behaviour {
	return []behaviour{
		// partition_read.cpp UpdateUsage. YDB reads to the end of a blob, so the response may exceed the credit by MiB.
		{"a request of 4 MiB is stored, and a byte of credit reads on from any offset in it", func(s *subject) {
			s.create(nil)
			const count, size, from = 256, 16 << 10, 200
			data := strings.Repeat("x", size)
			w := s.producer("p")
			for request := range requests {
				msgs := make([]*outgoing, count)
				for i := range msgs {
					msgs[i] = msg(int64(request*count+i+1), data)
				}
				if acks := w.write(msgs...); len(acks) != count {
					s.Fatalf("%d of %d messages are acknowledged", len(acks), count)
				}
			}
			r := s.read("", 0)
			r.confirm(r.start().GetPartitionSession().GetPartitionSessionId(), new(int64(from)), nil)
			r.credit(1)
			res := r.data()
			got := messagesOf(res)
			for i, m := range got {
				if m.GetOffset() != int64(from+i) || string(m.GetData()) != data {
					s.Fatalf("message %d of the response has offset %d and %d bytes", i, m.GetOffset(), len(m.GetData()))
				}
			}
			if res.GetBytesSize() < int64(len(got)*size) {
				s.Errorf("%d messages of %d bytes are charged as %d bytes", len(got), size, res.GetBytesSize())
			}
			s.saw("in a backlog of %d MiB, a byte of credit returns %d KiB", requests*count*size>>20, res.GetBytesSize()>>10)
		}},
		{"writes above the quota are delayed and report their wait", exceedWriteQuota},
	}
}

// exceedWriteQuota writes until a write has waited (partition_write.cpp RequestBlobQuota). Without enable_quoting, a
// cluster has no write quota.
func exceedWriteQuota(s *subject) {
	const speed = 128 << 10
	s.create(func(r *Ydb_Topic.CreateTopicRequest) {
		r.PartitionWriteSpeedBytesPerSecond = speed
		r.PartitionWriteBurstBytes = speed
	})
	w := s.producer("p")
	data := strings.Repeat("x", speed+speed/2)
	for i := range int64(6) {
		wait := w.response(msg(i+1, data)).GetWriteStatistics().GetPartitionQuotaWaitTime().AsDuration()
		if wait >= 100*time.Millisecond {
			return
		}
	}
	s.notTried("the server does not enforce write quotas")
}
