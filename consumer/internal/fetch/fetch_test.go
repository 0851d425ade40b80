package fetch_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/consumer/internal/bodies"
	"sqsgate/consumer/internal/fetch"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const (
	topic = "/local/t"
	// The topic has eight blobs of about 128 messages.
	messageBytes = 16 << 10
	blobBytes    = 2 << 20
	count        = 1024
	// writeSpeed makes a blob cost 8 s of the read quota.
	writeSpeed = 128 << 10
)

// fixture is a partition with a backlog under a read quota, in virtual time. Message i was written i/16 seconds
// after began.
type fixture struct {
	t       *testing.T
	control *topicd.Control
	topics  Ydb_Topic_V1.TopicServiceClient
	source  ydb.Source
	cache   *bodies.Cache
	pool    *fetch.Pool
	log     fetch.Log
	began   time.Time
}

func withBacklog(t *testing.T, cacheBytes int64, test func(t *testing.T, f *fixture)) {
	t.Helper()
	withBacklogAt(t, writeSpeed, cacheBytes, test)
}

// withBacklogAt is withBacklog for a topic with the given write speed, which also sets its read quota.
func withBacklogAt(t *testing.T, speed, cacheBytes int64, test func(t *testing.T, f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{Profile: topicd.ProfileStrict, BlobBytes: blobBytes})
		f := &fixture{t: t, control: server.Control, began: time.Now()}
		topics := server.Conn.Topics()
		created, err := topics.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: topic, PartitionWriteSpeedBytesPerSecond: speed, PartitionWriteBurstBytes: speed,
		})
		testcheck.Must(f.t, ydb.Operation(created.GetOperation(), err, nil))
		writing, endWriting := context.WithCancel(t.Context())
		defer endWriting()
		stream, _, err := ydb.OpenWriter(writing, topics, topic, 0, "p")
		testcheck.Must(f.t, err)
		for first := int64(0); first < count; first += 16 {
			writeMessages(t, stream, first, 16, messageBytes)
			testcheck.Sleep(time.Second)
		}
		endWriting()
		f.topics = topics
		f.source = ydb.SourceOf(topics, topic, 0)
		if cacheBytes > 0 {
			f.cache = bodies.New(cacheBytes)
		}
		f.pool = fetch.NewPool(f.cache)
		t.Cleanup(f.pool.Close)
		f.log = f.pool.Log(fetch.Key{Topic: topic}, f.source)
		test(t, f)
	})
}

// writeMessages writes n messages of the given size in one request. The session has written first messages so far.
func writeMessages(t *testing.T, stream Ydb_Topic_V1.TopicService_StreamWriteClient, first, n int64, size int) {
	t.Helper()
	request := &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: int32(Ydb_Topic.Codec_CODEC_RAW)}
	for i := range n {
		m := &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{SeqNo: first + i + 1, Data: make([]byte, size)}
		request.Messages = append(request.Messages, m)
	}

	testcheck.Must(t, ydb.SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: request},
	}))
	_, err := ydb.ReceiveWrite(stream)
	testcheck.Must(t, err)
}

// at reads the message at an offset.
func (f *fixture) at(log fetch.Log, offset int64) {
	f.t.Helper()
	m, err := log.At(f.t.Context(), offset)
	if err != nil || m == nil || m.Offset != offset {
		f.t.Errorf("offset %d: %v, %v", offset, m != nil, err)
	}
}

// wantBlobs checks what all reads have cost, including those that are still waiting for the quota.
func (f *fixture) wantBlobs(minBlobs, maxBlobs float64) {
	f.t.Helper()
	testcheck.Sleep(10 * time.Minute)
	if blobs := float64(f.control.ChargedReadBytes(topic)) / blobBytes; blobs < minBlobs || blobs > maxBlobs {
		f.t.Errorf("the reads cost %.2f blobs, want %v to %v", blobs, minBlobs, maxBlobs)
	}
}

func TestOneResponseServesItsOffsets(t *testing.T) {
	withBacklog(t, 64<<20, func(_ *testing.T, f *fixture) {
		for _, offset := range []int64{0, 50, 3, 100} {
			f.at(f.log, offset)
			testcheck.Sleep(20 * time.Second)
		}
		f.wantBlobs(0.8, 1.1)
		f.at(f.log, 0) // The response has expired.
		f.wantBlobs(1.6, 2.2)
	})
}

func TestWaitingRequestsShareAResponseWithoutACache(t *testing.T) {
	withBacklog(t, 0, func(_ *testing.T, f *fixture) {
		f.at(f.log, count-100) // The next read waits for the quota.
		var readers sync.WaitGroup
		for offset := range int64(20) {
			readers.Go(func() { f.at(f.log, offset) })
			synctest.Wait()
		}
		readers.Wait()
		f.wantBlobs(1.5, 2)
	})
}

func TestReadOutlivesItsCaller(t *testing.T) {
	withBacklog(t, 64<<20, func(t *testing.T, f *fixture) {
		f.at(f.log, 0)
		timeouts := 0
		for range 100 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			m, err := f.log.At(ctx, count-100)
			cancel()
			if m != nil {
				break
			}
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatal(err)
			}
			timeouts++
		}
		if timeouts < 5 || timeouts > 8 {
			t.Errorf("the message came after %d timeouts, want it once the first blob is paid for", timeouts)
		}
		f.wantBlobs(1.5, 2)
	})
}

func TestPacedReadsDoNotDelayOthers(t *testing.T) {
	withBacklog(t, 64<<20, func(t *testing.T, f *fixture) {
		paced := f.log.Paced(writeSpeed / 4)
		began := time.Now()
		f.at(paced, 0)
		paid := time.Duration(f.control.ChargedReadBytes(topic)) * time.Second / (writeSpeed / 4)
		var searching sync.WaitGroup
		searching.Go(func() { f.at(paced, 400) })
		synctest.Wait()
		f.at(f.log, count-1)
		if took := time.Since(began); took > 9*time.Second {
			t.Errorf("a read that is not paced took %v", took)
		}
		searching.Wait()
		if took := time.Since(began); took < paid || took > paid+time.Second {
			t.Errorf("the second paced read took %v, want %v", took, paid)
		}
	})
}

func TestScanReadsEachBlobOnce(t *testing.T) {
	testsize.Large(t)
	withBacklog(t, 64<<20, func(t *testing.T, f *fixture) {
		next := int64(0)
		testcheck.Must(f.t, f.log.Since(t.Context(), 0, count, time.Time{}, func(m *ydb.Message) bool {
			if m.Offset == next {
				next++
			}
			return true
		}))
		if next != count {
			t.Errorf("the scan missed offset %d", next)
		}
		f.wantBlobs(8, 8.2)
	})
}

func TestReadingBackwardsIsNotQuadratic(t *testing.T) {
	testsize.Large(t)
	withBacklog(t, 64<<20, func(_ *testing.T, f *fixture) {
		for offset := int64(count - 1); offset >= 0; offset-- {
			f.at(f.log.Backwards(offset+1, 1), offset)
		}
		f.wantBlobs(8, 24)
	})
}

// The searches have a blob each to read, and a quarter of a blob of cache each. They stand for searches of different
// partitions, so the quota is high: a search that waited for the others' reads would find its responses expired.
func TestBackwardSearchesShareTheCache(t *testing.T) {
	testsize.Large(t)
	const searches = 4
	withBacklogAt(t, 8*writeSpeed, searches*blobBytes/4, func(_ *testing.T, f *fixture) {
		for step := range int64(128) {
			for search := range int64(searches) {
				offset := (search+1)*count/searches - 1 - step
				f.at(f.log.Backwards(offset+1, searches), offset)
			}
		}
		// Four reads grow to an eighth of a blob, and eight more follow. On average, each returns at most 1.25 blobs.
		f.wantBlobs(searches, 15*searches)
	})
}

// The cache has room for half of a response, and keeps the messages that its reader reaches first.
func TestCacheIsBounded(t *testing.T) {
	withBacklog(t, blobBytes/2, func(t *testing.T, f *fixture) {
		for offset := range int64(50) {
			f.at(f.log, offset)
		}
		if used := f.cache.Used(); used > blobBytes/2 {
			t.Errorf("%d bytes are cached", used)
		}
		f.wantBlobs(0.8, 1.1)
		if used := f.cache.Used(); used != 0 {
			t.Errorf("%d bytes are still cached after ten minutes", used)
		}
	})
}

// The cache evicts so many messages in several steps.
func TestSmallMessagesMakeRoomForAnotherShare(t *testing.T) {
	testsize.Slow(t)
	const limit, small = 16 << 20, 60_000
	withBacklogAt(t, 1<<20, limit, func(t *testing.T, f *fixture) {
		writing, endWriting := context.WithCancel(t.Context())
		defer endWriting()
		stream, _, err := ydb.OpenWriter(writing, f.topics, topic, 0, "small")
		testcheck.Must(t, err)
		for first := int64(0); first < small; first += 10_000 {
			writeMessages(t, stream, first, 10_000, 16)
		}

		testcheck.Must(t, f.log.Since(t.Context(), count, count+small*9/10, time.Time{}, func(*ydb.Message) bool { return true }))
		synctest.Wait()
		if used := f.cache.Used(); used < limit*3/4 {
			t.Fatalf("only %d bytes are cached", used)
		}

		other := f.cache.Open(func() {})
		defer other.Close()
		other.Put(0, other.Arrived([]ydb.Message{{Data: make([]byte, limit/2)}}), func(int64) bool { return true })
		synctest.Wait()
		if used := f.cache.Used(); used > limit {
			t.Errorf("%d bytes are cached, want at most %d", used, limit)
		}
	})
}

func TestKeptResponseIsNotCachedTwice(t *testing.T) {
	withBacklog(t, 64<<20, func(t *testing.T, f *fixture) {
		kept := 0
		f.at(f.log.KeptBy(func(_ int64, got fetch.Result) { kept += len(got.Messages) }), 0)
		if kept < 100 || f.cache.Used() != 0 {
			t.Errorf("the caller got %d messages, and %d bytes are cached", kept, f.cache.Used())
		}
	})
}

func TestSeek(t *testing.T) {
	withBacklog(t, 64<<20, func(t *testing.T, f *fixture) {
		for after, want := range map[time.Duration]int64{40 * time.Second: 640, 40500 * time.Millisecond: 656, time.Hour: count} {
			got, err := f.log.Seek(t.Context(), 0, count, f.began.Add(after))
			if got != want || err != nil {
				t.Errorf("%v after the first write: offset %d, %v, want %d", after, got, err, want)
			}
		}
		f.wantBlobs(0.1, 4.2)
	})
}

func TestSeekAfterASeekToAnEarlierTime(t *testing.T) {
	withBacklog(t, 64<<20, func(t *testing.T, f *fixture) {
		for _, seconds := range []int64{3, 60} {
			got, err := f.log.Seek(t.Context(), 0, count, f.began.Add(time.Duration(seconds)*time.Second))
			if got != 16*seconds || err != nil {
				t.Errorf("%d s after the first write: offset %d, %v", seconds, got, err)
			}
		}
		f.wantBlobs(1, 4.2)
	})
}

// A server may omit old messages anywhere in a filtered response. Other callers must not take them to be removed.
func TestFilteredResponseHidesNoMessage(t *testing.T) {
	withBacklog(t, 64<<20, func(t *testing.T, f *fixture) {
		f.at(f.log, count-1)
		var omitted int64
		remove := f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
			if m.GetReadResponse() == nil {
				return topicd.Fault{}
			}
			m = proto.CloneOf(m)
			batch := m.GetReadResponse().GetPartitionData()[0].GetBatches()[0]
			omitted = batch.GetMessageData()[1].GetOffset()
			batch.MessageData = slices.Delete(batch.MessageData, 1, 2)
			return topicd.Fault{Response: m}
		})
		testcheck.Must(f.t, f.log.Since(t.Context(), 0, count, f.began.Add(30*time.Second), func(*ydb.Message) bool { return false }))
		remove()
		f.at(f.log, omitted)
		f.at(f.log, 5)
	})
}

func TestOffsetsWithoutMessages(t *testing.T) {
	withBacklog(t, 0, func(t *testing.T, f *fixture) {
		var got []int64
		collect := func(m *ydb.Message) bool {
			got = append(got, m.Offset)
			return true
		}
		testcheck.Must(f.t, f.log.Each(t.Context(), []int64{count - 3, count - 1, count, count + 5}, collect))
		testcheck.Must(f.t, f.control.Expire(topic))
		testcheck.Must(f.t, f.log.Each(t.Context(), []int64{0, 2, count - 1}, collect))
		if !slices.Equal(got, []int64{count - 3, count - 1}) {
			t.Errorf("read the offsets %v", got)
		}
	})
}

func TestFailureReachesTheCallerOnlyFromANewSession(t *testing.T) {
	withBacklog(t, 0, func(t *testing.T, f *fixture) {
		got, err := f.log.Read(t.Context(), 0, 1)
		testcheck.Must(f.t, err)
		f.control.Silence("StreamRead", "")
		f.at(f.log, got.Next)
		f.control.Fail("StreamRead", 1, Ydb.StatusIds_UNAUTHORIZED)
		if _, err := f.log.At(t.Context(), 0); !ydb.Is(err, Ydb.StatusIds_UNAUTHORIZED) {
			t.Errorf("got %v, want UNAUTHORIZED", err)
		}
		f.at(f.log, 0)
	})
}

func TestRecreatedTopicHasItsOwnCache(t *testing.T) {
	withBacklog(t, 64<<20, func(_ *testing.T, f *fixture) {
		f.at(f.log, 0)
		f.at(f.pool.Log(fetch.Key{Topic: topic, TopicID: "next"}, f.source), 0)
		f.wantBlobs(1.6, 2.2)
	})
}

func TestCloseEndsTheWaits(t *testing.T) {
	withBacklog(t, 0, func(t *testing.T, f *fixture) {
		paced := f.log.Paced(1)
		f.at(paced, 0)
		time.AfterFunc(time.Second, f.pool.Close)
		for range 2 {
			if _, err := paced.At(t.Context(), 500); !errors.Is(err, fetch.ErrClosed) {
				t.Errorf("got %v, want ErrClosed", err)
			}
		}
	})
}
