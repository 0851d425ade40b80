package topictest

import (
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

type writeInit = Ydb_Topic.StreamWriteMessage_InitRequest

func writeTests() []behaviour {
	return []behaviour{
		{"acks come in order with dense offsets", func(s *subject) {
			s.create(nil)
			w := s.producer("p")
			for i, a := range append(w.write(msg(1, "a"), msg(5, "b")), w.write(msg(9, "c"))...) {
				if a.GetWritten() == nil || a.GetWritten().GetOffset() != int64(i) {
					s.Errorf("ack %d is %v", i, a)
				}
			}
		}},
		// write_session_actor.cpp ProcessWriteResponse, persqueue_utils.cpp
		{"a repeated deduplication id ends a session without a producer id with UNAVAILABLE", func(s *subject) {
			s.create(nil)
			withID := func(seqNo int64) *outgoing {
				return &outgoing{SeqNo: seqNo, Data: []byte("a"), MetadataItems: []*Ydb_Topic.MetadataItem{{Key: "message_deduplication_id", Value: []byte("id")}}}
			}
			first := s.producer("p")
			first.write(withID(1))
			if first.write(withID(2))[0].GetWritten() != nil {
				s.notTried("the server ignores message_deduplication_id, so it has no duplicate to reject")
			}
			w := s.producer("")
			w.request(int32(Ydb_Topic.Codec_CODEC_RAW), withID(1))
			w.ends(Ydb.StatusIds_UNAVAILABLE)
		}},
		{"a sequence number written before is skipped, over sessions too", func(s *subject) {
			s.create(nil)
			s.producer("p").write(msg(3, "a"))
			w := s.producer("p")
			if w.init.GetLastSeqNo() != 3 {
				s.Errorf("last_seq_no %d, want 3", w.init.GetLastSeqNo())
			}
			acks := w.write(msg(2, "x"), msg(3, "x"), msg(4, "b"))
			if acks[0].GetSkipped() == nil || acks[1].GetSkipped() == nil || acks[2].GetWritten().GetOffset() != 1 {
				s.Errorf("acks %v", acks)
			}
		}},
		{"without a producer id nothing is skipped", func(s *subject) {
			s.create(nil)
			w := s.mustOpen(nil)
			for range 2 {
				if a := w.write(msg(1, "a"))[0]; a.GetWritten() == nil {
					s.Errorf("ack %v", a)
				}
			}
		}},
		// write_session_actor.cpp PrepareRequest: SetDisableDeduplication, and SetSeqNo all the same
		{"messages without a producer id keep their numbers", func(s *subject) {
			s.create(nil)
			s.producer("").write(msg(1<<40+7, "a"))
			r := s.read("", 0)
			r.accept()
			b := r.batch()
			if b.GetProducerId() != "" || b.GetMessageData()[0].GetSeqNo() != 1<<40+7 {
				s.Errorf("read %v", b)
			}
		}},
		// ownerinfo.cpp GenerateCookie
		{"a second session of a producer kills the first, even when that is idle", func(s *subject) {
			s.create(nil)
			first := s.producer("p")
			first.write(msg(1, "a"))
			second := s.producer("p")
			first.ends(Ydb.StatusIds_BAD_REQUEST)
			if second.init.GetLastSeqNo() != 1 {
				s.Errorf("last_seq_no %d", second.init.GetLastSeqNo())
			}
			if a := second.write(msg(2, "b"))[0]; a.GetWritten() == nil {
				s.Errorf("ack %v", a)
			}
		}},
		{"producers do not disturb each other", func(s *subject) {
			s.create(nil)
			a, b := s.producer("a"), s.producer("b")
			for i := range int64(3) {
				if x, y := a.write(msg(i+1, "x")), b.write(msg(i+1, "y")); x[0].GetWritten() == nil || y[0].GetWritten() == nil {
					s.Fatalf("acks %v %v", x, y)
				}
			}
		}},
		// write_session_actor.cpp Handle(TEvWriteInit), partition_chooser_impl__old_chooser_actor.h
		{"init forms that make no sense are refused", func(s *subject) {
			s.create(nil)
			for name, tc := range map[string]struct {
				change func(*writeInit)
				want   Ydb.StatusIds_StatusCode
			}{
				"no path":  {func(i *writeInit) { i.Path = "" }, Ydb.StatusIds_BAD_REQUEST},
				"no topic": {func(i *writeInit) { i.Path += "-missing" }, Ydb.StatusIds_SCHEME_ERROR},
				"other group": {func(i *writeInit) {
					i.ProducerId = "p"
					i.Partitioning = &Ydb_Topic.StreamWriteMessage_InitRequest_MessageGroupId{MessageGroupId: "q"}
				}, Ydb.StatusIds_BAD_REQUEST},
				"no partition": {toPartition("p", 7), Ydb.StatusIds_BAD_REQUEST},
			} {
				if w := s.open(tc.change); w.status != tc.want {
					s.Errorf("%s: status %v, want %v", name, w.status, tc.want)
				}
			}
		}},
		// persqueue_ut.cpp DisableWrongSettings
		{"a message group stands for a missing producer ID", func(s *subject) {
			s.create(nil)
			w := s.open(func(i *writeInit) {
				i.Partitioning = &Ydb_Topic.StreamWriteMessage_InitRequest_MessageGroupId{MessageGroupId: "g"}
			})
			if w.status != Ydb.StatusIds_SUCCESS {
				s.Errorf("status %v, want SUCCESS", w.status)
			}
		}},
		// persqueue_ut.cpp DisableDeduplication
		{"writers without an ID get the partitions in turn", func(s *subject) {
			const partitions = 3
			s.create(func(r *Ydb_Topic.CreateTopicRequest) {
				r.PartitioningSettings = &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions}
			})
			for round := range 3 {
				chosen := map[int64]bool{}
				for range partitions {
					chosen[s.open(func(*writeInit) {}).init.GetPartitionId()] = true
				}
				if len(chosen) != partitions {
					s.Errorf("round %d: the writers got %v, want all %d partitions", round, chosen, partitions)
				}
			}
		}},
		// write_session_actor.cpp Handle(TEvWrite), PrepareRequest
		{"write requests that make no sense end the session with BAD_REQUEST", func(s *subject) {
			s.create(func(r *Ydb_Topic.CreateTopicRequest) {
				r.SupportedCodecs = &Ydb_Topic.SupportedCodecs{Codecs: []int32{1}}
			})
			big := msg(1, "x")
			big.MetadataItems = []*Ydb_Topic.MetadataItem{{Key: "k", Value: []byte(strings.Repeat("v", 4096))}}
			for name, tc := range map[string]struct {
				codec int32
				msgs  []*outgoing
			}{
				"no messages":            {1, nil},
				"sequence number 0":      {1, []*outgoing{msg(0, "x")}},
				"unsorted":               {1, []*outgoing{msg(2, "x"), msg(1, "x")}},
				"codec 0":                {0, []*outgoing{msg(1, "x")}},
				"codec not of topic":     {4, []*outgoing{msg(1, "x")}},
				"4097 bytes of metadata": {1, []*outgoing{big}},
			} {
				s.Log(name)
				w := s.producer("p")
				w.request(tc.codec, tc.msgs...)
				w.ends(Ydb.StatusIds_BAD_REQUEST)
			}
		}},
		{"a producer of a fixed topic stays on its partition", func(s *subject) {
			s.create(func(r *Ydb_Topic.CreateTopicRequest) { r.PartitioningSettings.MinActivePartitions = 2 })
			w := s.mustOpen(func(i *writeInit) { i.ProducerId = "p" })
			w.write(msg(1, "a"))
			home := w.init.GetPartitionId()
			for range 2 {
				if w := s.mustOpen(func(i *writeInit) { i.ProducerId = "p" }); w.init.GetPartitionId() != home {
					s.Errorf("partition %d, then %d", home, w.init.GetPartitionId())
				}
			}
			other := s.open(toPartition("p", 1-home))
			if other.status != Ydb.StatusIds_BAD_REQUEST {
				s.Errorf("the other partition answers %v", other.status)
			}
		}},
	}
}
