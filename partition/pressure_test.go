package partition

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func TestPressure(t *testing.T) {
	const speed = 1_000_000
	always := func(int) bool { return true }

	for name, tt := range map[string]struct {
		perSecond, size, laneBytes int64
		producers                  int
		waits                      func(second int) bool

		sustained, byMessageRate bool
		reported                 int64
	}{
		"small messages wait":   {500, 300, 0, 2, always, true, true, 3 * 150_000},
		"nothing waits":         {900, 300, 0, 2, func(int) bool { return false }, false, false, 0},
		"two short bursts":      {900, 300, 0, 2, func(s int) bool { return s%20 < 3 }, false, false, 0},
		"distant bursts":        {900, 300, 0, 2, func(s int) bool { return s%35 < 3 }, false, false, 0},
		"recurring bursts":      {900, 300, 0, 2, func(s int) bool { return s%6 < 3 }, false, false, 270_000},
		"an adaptive sender":    {900, 300, 0, 2, func(s int) bool { return s%19 == 0 }, false, false, 270_000},
		"a longer burst":        {900, 300, 0, 2, func(s int) bool { return s < 9 }, true, true, 0},
		"a slow server":         {390, 300, 0, 2, always, true, false, 0},
		"the write speed":       {500, 1900, 0, 2, always, true, false, 0},
		"lanes use the speed":   {500, 300, 800_000, 2, always, true, false, 0},
		"a split does not help": {500, 300, 0, 1, always, true, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := pressure{leastRate: 400}
			producers := make([]producer, tt.producers)

			var reported int64
			for second := range 39 {
				now := time.Unix(int64(second), 0)
				a := acknowledgement{
					messages:  tt.perSecond,
					bytes:     tt.perSecond * (tt.size + messageOverhead - storedOverhead),
					producer:  &producers[second%tt.producers],
					took:      300 * time.Millisecond,
					quotaWait: time.Millisecond, // A cluster reports that within its quota.
				}
				if tt.waits(second) {
					a.quotaWait = 100 * time.Millisecond
				}
				reported += p.stored(now, acknowledgement{bytes: tt.laneBytes, lane: true}, speed)
				reported += p.stored(now, a, speed)
			}

			if reported != tt.reported || p.sustainedAt.IsZero() == tt.sustained || p.byMessageRate != tt.byMessageRate {
				t.Errorf("reported %d bytes/s with %+v, want %+v", reported, p, tt)
			}
		})
	}
}

type heldBackReports []int64

func (r *heldBackReports) HeldBack(_ string, bytesPerSecond int64) { *r = append(*r, bytesPerSecond) }

// A server may delay sends above 500 deduplication IDs per second, so that the gateway's own limit is never reached.
func TestServersMessageRateHoldsAPartitionBack(t *testing.T) {
	const serverRate, senders, perCall, body, id = 500, 4, 50, 100, 8

	synctest.Test(t, func(t *testing.T) {
		topics := testserver.Start(t, topicd.Options{Profile: topicd.ProfileMain, EnforceQuota: true}).Conn.Topics()
		response, err := topics.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: fifo.Path,
			PartitioningSettings: &Ydb_Topic.PartitioningSettings{
				MinActivePartitions:      1,
				MaxActivePartitions:      2,
				AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP},
			},
		})
		testcheck.Must(t, ydb.Operation(response.GetOperation(), err, nil))

		var reports heldBackReports
		p, err := New(Options{Topics: topics, HeldBack: reports.HeldBack})
		testcheck.Must(t, err)
		defer closePool(t, p)

		var running sync.WaitGroup
		for sender := range senders {
			running.Go(func() {
				for call := range 14 * serverRate / senders / perCall {
					batch := make([]Message, perCall)
					for i := range batch {
						name := fmt.Sprintf("%02d%03d%03d", sender, call, i)
						batch[i] = message(name, strings.Repeat("x", body))
						batch[i].Record.Metadata = []codec.Item{{Key: contentKey, Value: []byte(name)}}
					}
					p.Write(t.Context(), fifo, batch)
				}
			})
		}
		running.Wait()

		const want = int64(serverRate * (body + len(contentKey) + id + storedOverhead))
		if len(reports) != 1 || reports[0] < want*95/100 || reports[0] > want*105/100 {
			t.Errorf("got the reports %v, want one of about %d", reports, want)
		}
		if last, byMessageRate := p.LastDelayed(fifo.Path); time.Since(last) > sustainedSpan+time.Second || !byMessageRate {
			t.Errorf("the last delay was %v ago, by the message rate: %v", time.Since(last), byMessageRate)
		}
	})
}
