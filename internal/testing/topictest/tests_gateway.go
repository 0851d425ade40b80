package topictest

import (
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// gatewayTests check the behaviours that a gateway relies on beyond ordinary reads and writes. The comments name
// YDB's source files.
func gatewayTests() []behaviour {
	return []behaviour{
		// ydb/core/base/path.cpp TrySplitPathByDb
		{"the database itself is no directory to make", func(s *subject) {
			s.makeDirectory(path.Dir(s.path), Ydb.StatusIds_BAD_REQUEST)
		}},
		// schemeshard__operation_mkdir.cpp, acceptExisted
		{"directories are made with those above them, and again, and list what they have", func(s *subject) {
			top := s.path + "-dir"
			s.path = top + "/a/b/topic"
			s.Cleanup(func() { s.removeDirectories(top+"/a/b", top+"/a", top) })
			for range 2 {
				s.makeDirectory(path.Dir(s.path), Ydb.StatusIds_SUCCESS)
			}
			s.create(nil)
			list := new(Ydb_Scheme.ListDirectoryResult)
			res, err := s.scheme().ListDirectory(s.ctx, &Ydb_Scheme.ListDirectoryRequest{Path: path.Dir(s.path)})
			s.must(res, err, Ydb.StatusIds_SUCCESS, list)
			if c := list.GetChildren(); len(c) != 1 || c[0].GetName() != "topic" || c[0].GetType() != Ydb_Scheme.Entry_TOPIC {
				s.Errorf("the directory has %v", c)
			}
		}},
		{"a topic that is there is not made again, and one made again is another", func(s *subject) {
			s.create(nil)
			first := s.describe().GetSelf().GetCreatedAt()
			res, err := s.topics.CreateTopic(s.ctx, &Ydb_Topic.CreateTopicRequest{Path: s.path})
			if err != nil {
				s.Fatal(err)
			}
			s.wantOneOf("creating an existing topic", res.GetOperation().GetStatus(), Ydb.StatusIds_ALREADY_EXISTS, Ydb.StatusIds_SUCCESS)
			if d := s.describe(); len(d.GetConsumers()) != 1 || d.GetSelf().GetCreatedAt().String() != first.String() {
				s.Errorf("the topic has changed: %v", d)
			}
			dropped, err := s.topics.DropTopic(s.ctx, &Ydb_Topic.DropTopicRequest{Path: s.path})
			s.must(dropped, err, Ydb.StatusIds_SUCCESS, nil)
			s.create(nil)
			s.awaitChange("a new creation time", func(d *Ydb_Topic.DescribeTopicResult) bool {
				return d.GetSelf().GetCreatedAt().String() != first.String()
			})
		}},
		// persqueue/writer/partition_chooser_impl__sm_chooser_actor.h OnPartitionChosen, HandleFast
		{"a producer of a splitting topic is bound to a partition as long as that is active", func(s *subject) {
			s.createAuto(2)
			s.producer("p").write(msg(1, "a"))
			w := s.open(toPartition("p", 1))
			if w.status != Ydb.StatusIds_BAD_REQUEST {
				s.Errorf("another partition answers %v", w.status)
			}
			if w := s.producer("p"); w.init.GetLastSeqNo() != 1 {
				s.Errorf("its own answers %v", w.init)
			}
		}},
		// partition_read.cpp GetReadFrom
		{"a session without a consumer gets what is kept beyond the retention period", readBeyondRetention},
		// partition_write.cpp HandleOnWrite
		{"sequence numbers may jump", func(s *subject) {
			s.create(nil)
			const far = 1 << 62
			w := s.producer("p")
			w.write(msg(1<<40, "a"), msg(far, "b"))
			w = s.producer("p")
			if w.init.GetLastSeqNo() != far || w.write(msg(far+1, "c"))[0].GetWritten().GetOffset() != 2 {
				s.Errorf("after a jump: %v", w.init)
			}
		}},
		// codecs.cpp ValidateWriteWithCodec, TDataChunk.Codec
		{"a codec of one's own comes back with its number", func(s *subject) {
			s.create(nil)
			const own = 10077
			w := s.producer("p")
			w.request(own, msg(1, "a"))
			if m := w.recv(); m.GetWriteResponse() == nil {
				s.Fatalf("the write answered %v", m)
			}
			r := s.read("c")
			r.accept()
			if b := r.batch(); b.GetCodec() != own {
				s.Errorf("codec %d", b.GetCodec())
			}
		}},
		// read_init_auth_actor.cpp CheckTopicACL; partition_actor.cpp ProcessHasDataRequest
		{"several sessions without a consumer read one partition, and a byte of credit gives a message", func(s *subject) {
			s.create(nil)
			s.fill(3)
			for _, r := range []*reader{s.read("", 0), s.read("", 0)} {
				r.accept()
				r.credit(1)
				if got := r.take(1); got[0].GetOffset() != 0 {
					s.Errorf("read %v", got)
				}
			}
		}},
		// partition_read.cpp Handle(TEvHasDataInfo). All such sessions share one client ID in the partition.
		{"sessions without a consumer wait for the same message", func(s *subject) {
			s.create(nil)
			waiting := []*reader{s.read("", 0), s.read("", 0)}
			for _, r := range waiting {
				id, _ := r.accept()
				r.credit(1 << 20)
				r.wantNothing(id)
			}
			s.fill(1)
			for _, r := range waiting {
				if got := r.take(1); got[0].GetOffset() != 0 {
					s.Errorf("read %v", got)
				}
			}
		}},
		// partition_read.cpp GetReadOffset works on blobs, whose times are stored in whole seconds. A gateway therefore
		// starts a second early and ignores older messages.
		{"read_from leaves out nothing that was written a second later", func(s *subject) {
			s.create(nil)
			const target = 1
			w := s.producer("p")
			for i := range int64(3) {
				w.write(msg(i+1, "x"))
			}
			written := s.writtenAt(target)
			first := s.readFrom(written.Add(-time.Second)).batch().GetMessageData()[0].GetOffset()
			if first > target {
				s.Errorf("the session starts at offset %d, want at most %d", first, target)
			}
			first = s.readFrom(written).batch().GetMessageData()[0].GetOffset()
			s.saw("read_from at the exact write time of offset %d starts at offset %d", target, first)
		}},
		// A consumer's mark is such a time (gateway/catalog/FORMAT.md).
		{"a consumer's read_from before 1993 is described, resets no offset and skips no message", markConsumer},
		// partition_actor.cpp Handle(TEvCommitRange)
		{"a session commits what it has never read, and shows its name", func(s *subject) {
			s.create(nil)
			s.fill(3)
			r := s.read("c")
			id := r.start().GetPartitionSession().GetPartitionSessionId()
			r.confirm(id, new(int64(3)), nil)
			r.commit(id, 0, 2)
			r.committedTo(id, 2)
			if name := s.consumerStats(0).GetReaderName(); !strings.HasSuffix(name, "topictest") {
				s.Errorf("the reader is called %q", name)
			}
		}},
		// partition_actor.cpp Handle(TEvReadingFinished)
		{"a session without a consumer hears of the end of a split partition", func(s *subject) {
			s.split()
			r := s.read("", 0)
			id, _ := r.accept()
			r.credit(64 << 20)
			r.awaitEnd(id)
		}},
		// message_id_deduplicator.cpp, from 26.1 on
		{"a repeated message_deduplication_id is skipped, or nothing is made of it", func(s *subject) {
			s.create(nil)
			w := s.producer("p")
			var skipped int
			for i := range int64(2) {
				m := msg(i+1, "x")
				m.MetadataItems = []*Ydb_Topic.MetadataItem{{Key: "message_deduplication_id", Value: []byte("id")}}
				if w.write(m)[0].GetSkipped() != nil {
					skipped++
				}
			}
			end := s.describe().GetPartitions()[0].GetPartitionStats().GetPartitionOffsets().GetEnd()
			if end+int64(skipped) != 2 {
				s.Errorf("%d skipped, %d in the topic", skipped, end)
			}
			s.saw("of two messages with one message_deduplication_id, the server stores %d", end)
		}},
	}
}

// readFrom opens a session on partition 0 that has no consumer and starts at a time.
func (s *subject) readFrom(from time.Time) *reader {
	s.Helper()
	r, m := s.tryRead(&Ydb_Topic.StreamReadMessage_InitRequest{
		TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{
			Path: s.path, PartitionIds: []int64{0}, ReadFrom: timestamppb.New(from),
		}},
	})
	if m.GetInitResponse() == nil {
		s.Fatalf("a read session was rejected: %v", m)
	}
	r.accept()
	return r
}

// writtenAt returns the write time of a message in partition 0.
func (s *subject) writtenAt(offset int64) time.Time {
	s.Helper()
	r := s.read("", 0)
	defer r.close()
	r.confirm(r.start().GetPartitionSession().GetPartitionSessionId(), &offset, nil)
	return r.batch().GetWrittenAt().AsTime()
}

func (s *subject) scheme() Ydb_Scheme_V1.SchemeServiceClient {
	return Ydb_Scheme_V1.NewSchemeServiceClient(s.conn)
}

func (s *subject) makeDirectory(dir string, want Ydb.StatusIds_StatusCode) {
	s.Helper()
	res, err := s.scheme().MakeDirectory(s.ctx, &Ydb_Scheme.MakeDirectoryRequest{Path: dir})
	s.must(res, err, want, nil)
}

func (s *subject) removeDirectories(dirs ...string) {
	ctx, cancel := s.cleanupContext()
	defer cancel()
	for _, dir := range dirs {
		if res, err := s.scheme().RemoveDirectory(ctx, &Ydb_Scheme.RemoveDirectoryRequest{Path: dir}); err != nil || res.GetOperation().GetStatus() != Ydb.StatusIds_SUCCESS {
			s.Errorf("%s stays: %v, %v", dir, res, err)
		}
	}
}

// markConsumer gives a consumer with a backlog the lowest mark of a reader, that of a queue, and the highest of a reader.
func markConsumer(s *subject) {
	const committed, end = 1, 3
	s.create(nil)
	s.fill(end)
	s.setOffset(committed, "", Ydb.StatusIds_SUCCESS)

	for _, mark := range []int64{100_000_000, 700_000_000, 699_999_999} {
		res, err := s.topics.AlterTopic(s.ctx, &Ydb_Topic.AlterTopicRequest{
			Path: s.path, AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: "c", SetReadFrom: &timestamppb.Timestamp{Seconds: mark}}},
		})
		s.must(res, err, Ydb.StatusIds_SUCCESS, nil)
		s.awaitChange(fmt.Sprintf("the read_from %d s", mark), func(d *Ydb_Topic.DescribeTopicResult) bool {
			return d.GetConsumers()[0].GetReadFrom().GetSeconds() == mark
		})

		r := s.read("c")
		r.accept()
		r.credit(1 << 20)
		if first := r.take(1)[0].GetOffset(); first != committed {
			s.Errorf("with the read_from %d s, the session starts at offset %d, want %d", mark, first, committed)
		}
		r.close()
		if got := s.committed(0); got != committed {
			s.Errorf("with the read_from %d s, the committed offset is %d, want %d", mark, got, committed)
		}
	}
}

// readBeyondRetention reads a message that only an important consumer keeps.
func readBeyondRetention(s *subject) {
	const retention = time.Second
	s.create(nil)
	res, err := s.topics.AlterTopic(s.ctx, &Ydb_Topic.AlterTopicRequest{
		Path: s.path, SetRetentionPeriod: durationpb.New(retention),
		AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: "c", SetImportant: new(true)}},
	})
	if res.GetOperation().GetStatus() == Ydb.StatusIds_BAD_REQUEST {
		s.notTried("the server rejects a short retention period or an important consumer")
	}
	s.must(res, err, Ydb.StatusIds_SUCCESS, nil)

	w := s.producer("p")
	w.write(msg(1, "old"))
	written := time.Now()
	s.await("the end of the retention period", func() bool { return time.Since(written) > 3*retention })

	// A server that hides the old message sends the new one first.
	r := s.read("", 0)
	r.accept()
	r.credit(1 << 20)
	w.write(msg(2, "new"))
	if first := r.batch().GetMessageData()[0].GetOffset(); first != 0 {
		s.Errorf("the session starts at offset %d; enable the feature flag EnableTopicReadPriorRetention", first)
	}
}
