package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// jobDigits is the length of the job's ID at the start of a body.
const jobDigits = 6

// subjectQueue is the consumer as a jobQueue. It also splits and restarts as the workload says.
type subjectQueue struct {
	s       *stack
	w       workload
	serving atomic.Pointer[subjectGateway]

	ranges    []jobRange // by partition
	partition []int      // by job
}

type subjectGateway struct {
	consumer *consumer.Consumer
	queue    *consumer.Queue
}

// jobRange is the keys [from, upto) of a partition.
type jobRange struct{ from, upto float64 }

func (r jobRange) has(key float64) bool { return r.from <= key && key < r.upto }

// openSubject starts a cluster with a read quota, or else the embedded server. The caller must close q.s.
func openSubject(t *testing.T, w workload) *subjectQueue {
	options := topicd.Options{Profile: testserver.NoProfile}
	if w.quota {
		options.Profile = topicd.ProfileStrict
	}
	s := openWith(t, options, func(o *consumer.Options) {
		o.ReadQuota = w.quota || w.unlimited
		o.BodyCacheBytes = w.cache
	})

	s.create(topic, &Ydb_Topic.PartitioningSettings{
		MinActivePartitions: int64(w.partitions), MaxActivePartitions: int64(w.partitions + w.splits),
		AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
			Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
		},
	})
	s.alter(&Ydb_Topic.AlterTopicRequest{
		Path: topic, SetPartitionWriteSpeedBytesPerSecond: proto.Int64(clusterSpeed), SetPartitionWriteBurstBytes: proto.Int64(clusterSpeed),
	})

	q := &subjectQueue{s: s, w: w}
	width := 1 / float64(w.partitions)
	for p := range w.partitions {
		q.ranges = append(q.ranges, jobRange{float64(p) * width, float64(p+1) * width})
	}
	q.openQueue()
	return q
}

func (q *subjectQueue) openQueue() {
	of := spec(false)
	if q.w.kind == fifoQueue {
		of = q.s.fifoSpec()
		of.Settings.Delay = q.w.delay
	}
	q.serving.Store(&subjectGateway{q.s.c, q.s.c.Queue(of)})
}

// activePartition returns the newest partition that has a key.
func (q *subjectQueue) activePartition(key float64) int {
	p := len(q.ranges) - 1
	for !q.ranges[p].has(key) {
		p--
	}
	return p
}

func (q *subjectQueue) split(p int) {
	testcheck.Must(q.s.t, q.s.control.Split(topic, int64(p)))
	r := q.ranges[p]
	middle := (r.from + r.upto) / 2
	q.ranges = append(q.ranges, jobRange{r.from, middle}, jobRange{middle, r.upto})
}

func (q *subjectQueue) send(now time.Duration, jobs []job) {
	if now > 0 && now == q.w.restart {
		q.s.restart()
		q.openQueue()
	}
	if left := int((burstTime - now) / sendEvery); left > 0 && left%2 == 0 && left <= 2*q.w.splits {
		q.split(q.activePartition(jobs[0].key))
	}

	batches := make([][]message, len(q.ranges))
	for _, j := range jobs {
		p := q.activePartition(j.key)
		q.partition = append(q.partition, p)
		batches[p] = append(batches[p], q.message(j))
	}
	for p, batch := range batches {
		for part := range slices.Chunk(batch, clusterSpeed/4/q.w.bodyBytes) {
			q.s.write(int64(p), part...)
		}
	}
}

func (q *subjectQueue) message(j job) message {
	m := message{body: fmt.Sprintf("%0*d", jobDigits, j.id) + strings.Repeat(" ", j.bytes-jobDigits)}
	if q.w.kind != standardQueue {
		m.group = strconv.Itoa(j.group)
	}
	if q.w.kind != fifoQueue {
		m.delay = int(j.delay.Seconds())
	}
	return m
}

// call repeats a request that a restart has interrupted.
func (q *subjectQueue) call(request func(*subjectGateway) error) {
	var err error
	for range 100 {
		err = request(q.serving.Load())
		if err == nil {
			return
		}
		testcheck.Sleep(50 * time.Millisecond)
	}
	q.s.t.Errorf("a request keeps failing: %v", err)
}

func (q *subjectQueue) receive(ctx context.Context) (batch []leasedJob) {
	g := q.serving.Load()
	got, _ := g.queue.Receive(ctx, consumer.ReceiveRequest{Max: 10, Visibility: q.w.visibility(), Wait: 20 * time.Second}) // Errors show as waits.
	defer g.consumer.Free(got)
	if len(got) == 0 {
		testcheck.Sleep(50 * time.Millisecond)
	}

	for _, m := range got {
		id, err := strconv.Atoi(string(m.Record.Data[:jobDigits]))
		testcheck.Must(q.s.t, err)
		batch = append(batch, leasedJob{id, m.Handle})
	}
	return batch
}

func (q *subjectQueue) delete(batch []leasedJob) {
	handles := make([]string, len(batch))
	for i, l := range batch {
		handles[i] = l.handle
	}
	q.call(func(g *subjectGateway) error { return errors.Join(g.queue.Delete(q.s.t.Context(), handles)...) })
}

func (q *subjectQueue) hide(batch []leasedJob, d time.Duration) {
	changes := make([]consumer.VisibilityChange, len(batch))
	for i, l := range batch {
		changes[i] = consumer.VisibilityChange{Handle: l.handle, Timeout: d}
	}
	q.call(func(g *subjectGateway) error {
		return errors.Join(g.queue.ChangeVisibility(q.s.t.Context(), changes)...)
	})
}
