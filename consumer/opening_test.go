package consumer_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// Opening a queue takes a few topic describes and a few reads of its journal, regardless of the number
// of partitions. The partitions are not all opened at the same time.
func TestOpeningManyPartitions(t *testing.T) {
	testsize.Slow(t)
	const count, slow = 120, time.Second
	for _, fifo := range []bool{false, true} {
		for name, goOn := range goOnWith {
			t.Run(name, func(t *testing.T) {
				bubble(t, count, func(t *testing.T, s *stack) {
					s.createTopic(journalPath(), 1) // All partitions share it.
					q := s.c.Queue(spec(fifo))
					s.write(count-1, grouped("g", "m")...)
					s.hide(q, s.want(q, "m")["m"], 0)
					goOn(s)
					_, records := s.bounds(journalPath(), 0)
					var looks, opening, peak, read atomic.Int32
					defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
						switch m := p.Message.(type) {
						case *Ydb_Topic.DescribeConsumerRequest:
							if m.GetPath() == topic {
								looks.Add(1)
							}
						case *Ydb_Topic.StreamReadMessage_FromServer:
							for _, d := range m.GetReadResponse().GetPartitionData() {
								for _, b := range d.GetBatches() {
									if strings.HasPrefix(b.GetProducerId(), "sc/") {
										read.Add(int32(len(b.GetMessageData())))
									}
								}
							}
						case *Ydb_Topic.StreamWriteMessage_FromClient:
							if m.GetInitRequest().GetPath() != journalPath() {
								break
							}
							peak.Store(max(peak.Load(), opening.Add(1)))
							time.AfterFunc(slow-time.Millisecond, func() { opening.Add(-1) })
							return topicd.Fault{Delay: slow}
						}
						return topicd.Fault{}
					})()
					began := time.Now()
					q = s.c.Queue(spec(fifo))
					s.want(q, "m")
					if took := time.Since(began); took > 20*slow {
						t.Errorf("it took %v", took)
					}
					if n := looks.Load(); n > 10 {
						t.Errorf("the topic was looked at %d times for %d partitions", n, count)
					}
					// Each of the few waves reads the journal, and partitions that join a scan late catch up; their
					// number depends on the scheduler. Without shared scans it would be read 120 times.
					if n := int64(read.Load()); n > 10*records {
						t.Errorf("%d records were read of a journal of %d", n, records)
					}
					if n := peak.Load(); n > 32 {
						t.Errorf("%d partitions were opened at the same time", n)
					}
				})
			})
		}
	}
}
