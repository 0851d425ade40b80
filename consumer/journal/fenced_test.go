package journal_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

type writeAck = Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck

// skip turns an acknowledgement into the one that YDB sends to a former owner.
func skip(ack *writeAck) {
	ack.MessageWriteStatus = &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Skipped_{
		Skipped: &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Skipped{},
	}
}

// changeAcks applies change to every acknowledgement of the server.
func changeAcks(control *topicd.Control, change func(*writeAck)) {
	control.Intercept(func(p topicd.Passing) topicd.Fault {
		response, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromServer)
		if response.GetWriteResponse() == nil {
			return topicd.Fault{}
		}

		response = proto.CloneOf(response)
		for _, ack := range response.GetWriteResponse().GetAcks() {
			change(ack)
		}
		return topicd.Fault{Response: response}
	})
}

// withJournal runs a test in virtual time, with the options that open an empty journal.
func withJournal(t *testing.T, test func(t *testing.T, o journal.Options, control *topicd.Control)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := newEnding(t, 0)
		o := journal.Options{Topics: server.TopicServiceClient, Path: endingPath, Key: journal.Key{Incarnation: 1}, Acked: func(journal.Ack) {}}
		test(t, o, server.control)
	})
}

// tryOpen opens the journal and closes it again.
func tryOpen(t *testing.T, o journal.Options) (journal.Recovery, error) {
	t.Helper()
	log, recovery, err := journal.Open(t.Context(), o)
	if err == nil {
		log.Close()
	}
	return recovery, err
}

func TestAppendFailsUnlessItWasWritten(t *testing.T) {
	for want, change := range map[string]func(*writeAck){
		journal.ErrFenced.Error():      skip,
		"acknowledged sequence number": func(ack *writeAck) { ack.SeqNo++ },
	} {
		withJournal(t, func(t *testing.T, o journal.Options, control *topicd.Control) {
			acks := make(chan journal.Ack, 2)
			o.Acked = func(a journal.Ack) { acks <- a }
			log, _, err := journal.Open(t.Context(), o)
			testcheck.Must(t, err)
			defer log.Close()

			changeAcks(control, change)
			testcheck.Must(t, log.Append(0, nil, nil))
			if err := (<-acks).Err; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the append ended with %v, want %q", err, want)
			}
		})
	}
}

func TestSkippedFenceOpensNothing(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, control *topicd.Control) {
		changeAcks(control, skip)
		if _, err := tryOpen(t, o); !errors.Is(err, journal.ErrFenced) {
			t.Errorf("got %v, want ErrFenced", err)
		}
	})
}

func TestOwnershipThatEndsWhileTheSessionOpensFencesNothing(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, control *topicd.Control) {
		lost := errors.New("the ownership has ended")
		o.May = func(context.Context) error {
			if control.Calls("StreamWrite") > 0 {
				return lost
			}
			return nil
		}

		for range 2 { // The second attempt must not even open a session, which would end the successor's.
			_, err := tryOpen(t, o)
			records := logEnd(t, o.Topics, o.Path)
			if sessions := control.Calls("StreamWrite"); !errors.Is(err, lost) || records != 0 || sessions != 1 {
				t.Errorf("got %v after %d sessions and %d records", err, sessions, records)
			}
		}
	})
}

// appendDelete opens the journal, records the deletion of a message and closes the journal.
func appendDelete(t *testing.T, o journal.Options, offset int64) {
	t.Helper()
	log, _, err := journal.Open(t.Context(), o)
	testcheck.Must(t, err)
	defer log.Close()

	testcheck.Must(t, log.Append(0, deletion(offset), nil))
	synctest.Wait()
}

func TestEpochsRiseAfterTheServerForgetsTheProducer(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, control *topicd.Control) {
		appendDelete(t, o, 0)
		appendDelete(t, o, 2)
		for range 12 { // The epoch becomes higher than the number of attempts that Open makes.
			_, err := tryOpen(t, o)
			testcheck.Must(t, err)
		}
		log, _, err := journal.Open(t.Context(), o) // The server forgets only producers with a session.
		testcheck.Must(t, err)
		defer log.Close()
		if control.ForgetProducers(o.Path, 0) != 1 {
			t.Fatal("the server has forgotten no producer")
		}
		appendDelete(t, o, 4)

		if recovery, err := tryOpen(t, o); err != nil || len(recovery.Ops) != 3 {
			t.Errorf("recovered %+v, %v; want three deletions", recovery.Ops, err)
		}
	})
}

func TestUnreadableJournalIsNotEmpty(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, control *topicd.Control) {
		appendDelete(t, o, 0)

		for name, fails := range map[string]func(*Ydb_Topic.StreamReadMessage_FromServer) bool{
			"session": func(m *Ydb_Topic.StreamReadMessage_FromServer) bool { return m.GetInitResponse() != nil },
			"read":    func(m *Ydb_Topic.StreamReadMessage_FromServer) bool { return m.GetReadResponse() != nil },
		} {
			mend := control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); fails(m) {
					f.Status = Ydb.StatusIds_UNAVAILABLE
				}
				return f
			})

			shared := o
			shared.Scan = journal.NewScan(o.Topics, o.Path, 0)
			shared.Scan.Join(o.Key)
			for _, options := range []journal.Options{o, shared} {
				if recovery, err := tryOpen(t, options); !ydb.Is(err, Ydb.StatusIds_UNAVAILABLE) {
					t.Errorf("after a failed %s, recovered %+v, %v", name, recovery.Ops, err)
				}
			}
			shared.Scan.Leave(o.Key)
			mend()

			synctest.Wait()
			if n := control.KillSessions(o.Path); n != 0 {
				t.Errorf("after a failed %s, %d sessions are open, want 0", name, n)
			}
		}
	})
}

// Another gateway has served the new partition before this one has noticed the split.
func TestNewPartitionRecoversWhatAnotherOwnerHasWritten(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, _ *topicd.Control) {
		neighbor := o
		neighbor.Key.Partition++
		appendDelete(t, neighbor, 7)

		o.New = true
		appendDelete(t, o, 0)
		if recovery, err := tryOpen(t, o); err != nil || !slices.Equal(recovery.Ops, deletion(0)) {
			t.Errorf("recovered %+v, %v; want one deletion", recovery.Ops, err)
		}
	})
}

// A negative offset would keep the whole journal partition from being trimmed.
func TestOwnerWithoutRecordsNeedsOnlyItsOwnEpoch(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, _ *topicd.Control) {
		for want := range int64(2) {
			if recovery, err := tryOpen(t, o); err != nil || recovery.SnapshotOffset != want {
				t.Errorf("the journal is needed from offset %d, %v; want %d", recovery.SnapshotOffset, err, want)
			}
		}
	})
}

// The next owner corrects the recovered deadlines by the two times, and the sizes decide when a snapshot is due.
func TestRecoveryReportsTheLatestClockAndItsSize(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, _ *topicd.Control) {
		_, log, _ := openRemote(t, o)
		began := time.Now()
		for _, wallclock := range []int64{1000, 3000, 2000} {
			testcheck.Must(t, log.Append(wallclock, nil, nil))
			testcheck.Elapse(time.Second)
		}

		got, err := tryOpen(t, o)
		testcheck.Must(t, err)
		if written := began.Add(time.Second).UnixMilli(); got.Wallclock != 3000 || got.Written != written {
			t.Errorf("the latest time is %d, written at %d; want 3000, written at %d", got.Wallclock, got.Written, written)
		}
		if got.Records != 3 || got.Bytes == 0 || got.WithoutIDs || got.WithoutDelays {
			t.Errorf("recovered %+v, want three records in the current format, and their bytes", got)
		}
	})
}
