package topictest

import (
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func readTests() []behaviour {
	return []behaviour{
		{"no data before the partition is accepted and without credit", func(s *subject) {
			s.create(nil)
			s.fill(3)
			r := s.read("c")
			st := r.start()
			id := st.GetPartitionSession().GetPartitionSessionId()
			if st.GetPartitionOffsets().GetEnd() != 3 || st.GetCommittedOffset() != 0 {
				s.Errorf("start request %v", st)
			}
			r.confirm(id, nil, nil)
			r.wantNothing(id)
			r.credit(1 << 20)
			if got := r.take(3); got[2].GetOffset() != 2 || string(got[0].GetData()) != "data" {
				s.Errorf("read %v", got)
			}
		}},
		{"data, metadata and codec come back as written", func(s *subject) {
			s.create(nil)
			w := s.producer("p")
			m := msg(4, "\x00\xff")
			m.MetadataItems = []*Ydb_Topic.MetadataItem{{Key: "k", Value: []byte("\x01")}}
			w.request(int32(Ydb_Topic.Codec_CODEC_ZSTD), m)
			w.recv()
			r := s.read("c")
			r.accept()
			r.credit(1 << 20)
			res := r.data()
			b := res.GetPartitionData()[0].GetBatches()[0]
			d := b.GetMessageData()[0]
			sameBatch := b.GetCodec() == int32(Ydb_Topic.Codec_CODEC_ZSTD) && b.GetProducerId() == "p"
			sameMessage := string(d.GetData()) == "\x00\xff" && d.GetSeqNo() == 4 && string(d.GetMetadataItems()[0].GetValue()) == "\x01"
			if !sameBatch || !sameMessage || res.GetBytesSize() <= 0 {
				s.Errorf("read %v", res)
			}
		}},
		// read_session_actor.cpp InitSession
		{"without a consumer the partitions must be named and nothing is committed", func(s *subject) {
			s.create(nil)
			s.fill(2)
			unnamed, m := s.tryRead(&Ydb_Topic.StreamReadMessage_InitRequest{
				TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: s.path}},
			})
			if m.GetInitResponse() != nil {
				m = unnamed.recv() // YDB checks this after the init response
			}
			if m.GetStatus() != Ydb.StatusIds_BAD_REQUEST {
				s.Errorf("no partitions: %v", m)
			}
			r := s.read("", 0)
			id := r.start().GetPartitionSession().GetPartitionSessionId()
			r.confirm(id, new(int64(1)), nil)
			r.credit(1 << 20)
			if got := r.take(1); got[0].GetOffset() != 1 {
				s.Errorf("read %v", got)
			}
			r.commit(id, 0, 1)
			r.wantRejected()
		}},
		{"an unknown consumer is BAD_REQUEST, an unknown topic SCHEME_ERROR", func(s *subject) {
			s.create(nil)
			for path, want := range map[string]Ydb.StatusIds_StatusCode{s.path: Ydb.StatusIds_BAD_REQUEST, s.path + "-missing": Ydb.StatusIds_SCHEME_ERROR} {
				_, m := s.tryRead(&Ydb_Topic.StreamReadMessage_InitRequest{
					Consumer: "nobody", TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: path}},
				})
				if m.GetStatus() != want {
					s.Errorf("%s: %v, want %v", path, m, want)
				}
			}
		}},
		// read_session_actor.cpp SendLockPartitionToSelf
		{"without a consumer a missing partition is BAD_REQUEST", func(s *subject) {
			s.create(nil)
			r, m := s.tryRead(&Ydb_Topic.StreamReadMessage_InitRequest{
				TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: s.path, PartitionIds: []int64{7}}},
			})
			if m.GetInitResponse() != nil {
				m = r.recv() // the partition is looked up after the init response
			}
			if m.GetStatus() != Ydb.StatusIds_BAD_REQUEST {
				s.Errorf("got %v", m)
			}
		}},
		// partition_actor.cpp InitStartReading, partition_read.cpp ProcessHasDataRequest
		{"a read that begins beyond the end waits for its offset", func(s *subject) {
			s.create(nil)
			s.fill(2)
			r := s.read("c")
			id := r.start().GetPartitionSession().GetPartitionSessionId()
			r.confirm(id, new(int64(4)), nil)
			r.credit(1 << 20)
			r.wantNothing(id)
			w := s.producer("late")
			w.write(msg(1, "2"), msg(2, "3"), msg(3, "4"))
			if got := r.take(1); got[0].GetOffset() != 4 {
				s.Errorf("the first message is at %d", got[0].GetOffset())
			}
		}},
		{"a second reader gets its share gracefully", func(s *subject) {
			s.create(func(r *Ydb_Topic.CreateTopicRequest) { r.PartitioningSettings.MinActivePartitions = 2 })
			first := s.read("c")
			held := map[int64]int64{} // partitions by partition session
			for range 2 {
				session, partition := first.accept()
				held[session] = partition
			}
			second := s.read("c")
			m := first.recv().GetStopPartitionSessionRequest()
			if !m.GetGraceful() {
				s.Fatalf("got %v, want a graceful stop", m)
			}
			first.release(m.GetPartitionSessionId())
			if _, got := second.accept(); got != held[m.GetPartitionSessionId()] {
				s.Errorf("the second reader got partition %d", got)
			}
		}},
		{"a dead reader's partitions go to the others", func(s *subject) {
			s.create(nil)
			first := s.read("c")
			first.accept()
			second := s.read("c")
			first.close()
			if _, got := second.accept(); got != 0 {
				s.Errorf("partition %d", got)
			}
		}},
		// read_session_actor.cpp ProcessBalancerDead. YDB revokes the partition at once, and ends the session a minute later.
		{"dropping the topic ends its readers", func(s *subject) {
			s.create(nil)
			r := s.read("c")
			r.accept()
			res, err := s.topics.DropTopic(s.ctx, &Ydb_Topic.DropTopicRequest{Path: s.path})
			s.must(res, err, Ydb.StatusIds_SUCCESS, nil)
			for {
				m, err := r.stream.Recv()
				switch {
				case status.Code(err) == codes.DeadlineExceeded || s.ctx.Err() != nil:
					s.Fatal("the session keeps the partition of a dropped topic")
				case err != nil:
					s.saw("dropping a topic ends a read session with %v", err)
					return
				case m.GetStatus() != Ydb.StatusIds_SUCCESS:
					s.saw("dropping a topic ends a read session with %v", m.GetStatus())
					return
				case m.GetStopPartitionSessionRequest() != nil:
					s.saw("dropping a topic revokes the partition of a read session")
					return
				}
			}
		}},
	}
}
