package partition

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/topicd"
)

type (
	writeFromClient = Ydb_Topic.StreamWriteMessage_FromClient
	writeFromServer = Ydb_Topic.StreamWriteMessage_FromServer
)

func endSession(code Ydb.StatusIds_StatusCode, text string) topicd.Fault {
	return topicd.Fault{Response: &writeFromServer{Status: code, Issues: []*Ydb_Issue.IssueMessage{{Message: text}}}}
}

// disownable returns a function that drops the ownership of the sessions that have sent a request. Their
// further requests get BAD_REQUEST, as from a YDB partition of 2025.
func disownable(c *topicd.Control) (disown func()) {
	var mu sync.Mutex
	disowned := make(map[uint64]bool) // by stream
	c.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*writeFromClient)
		if m.GetWriteRequest() == nil {
			return topicd.Fault{}
		}
		mu.Lock()
		defer mu.Unlock()
		if disowned[p.Stream] {
			return endSession(errDisowned.code, errDisowned.text)
		}
		disowned[p.Stream] = false
		return topicd.Fault{}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		for stream := range disowned {
			disowned[stream] = true
		}
	}
}

// hideInactive replaces the status and the text with which an inactive partition ends a session.
func hideInactive(c *topicd.Control, code Ydb.StatusIds_StatusCode) {
	c.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*writeFromServer)
		for _, issue := range m.GetIssues() {
			if strings.Contains(issue.GetMessage(), "inactive") {
				return endSession(code, errNotChosen.text)
			}
		}
		return topicd.Fault{}
	})
}

// delayOpenings makes every write session open late, as behind the writes of others.
func delayOpenings(c *topicd.Control, delay time.Duration) {
	c.Intercept(func(p topicd.Passing) topicd.Fault {
		if m, _ := p.Message.(*writeFromClient); m.GetInitRequest() != nil {
			return topicd.Fault{Delay: delay}
		}
		return topicd.Fault{}
	})
}

// reportLast makes new write sessions report the sequence number, as YDB may after an eviction.
func reportLast(c *topicd.Control, last int64) {
	c.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*writeFromServer)
		if m.GetInitResponse() == nil {
			return topicd.Fault{}
		}
		stale := proto.CloneOf(m)
		stale.GetInitResponse().LastSeqNo = last
		return topicd.Fault{Response: stale}
	})
}

// delayReads makes every read response late, as under a read quota, and counts the responses. The
// partition is described as large, because only a large read is worth waiting for.
func delayReads(c *topicd.Control, delay time.Duration) *atomic.Int64 {
	responses := new(atomic.Int64)
	c.Intercept(func(p topicd.Passing) topicd.Fault {
		if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); m.GetReadResponse() != nil {
			responses.Add(1)
			return topicd.Fault{Delay: delay}
		}
		if m, ok := p.Message.(*Ydb_Topic.DescribePartitionResponse); ok {
			return describedAsLarge(m)
		}
		return topicd.Fault{}
	})
	return responses
}

func describedAsLarge(response *Ydb_Topic.DescribePartitionResponse) topicd.Fault {
	response = proto.CloneOf(response)
	var result Ydb_Topic.DescribePartitionResult
	if response.GetOperation().GetResult().UnmarshalTo(&result) != nil {
		return topicd.Fault{} // The call has failed.
	}
	result.GetPartition().GetPartitionStats().StoreSizeBytes = 100 << 20
	if err := response.GetOperation().GetResult().MarshalFrom(&result); err != nil {
		panic(err)
	}
	return topicd.Fault{Response: response}
}

// numberedWriter is a Sequence or Lanes.
type numberedWriter interface {
	Write(ctx context.Context, messages []Numbered) error
	Close()
}

// withNumbered runs test with a Sequence and with Lanes.
func withNumbered(t *testing.T, test func(r laneRig, w numberedWriter)) {
	t.Run("sequence", func(t *testing.T) {
		withLanes(t, topicd.Options{}, Options{}, func(r laneRig) { test(r, r.pool.Sequence(standard.Path, "p")) })
	})
	t.Run("lanes", func(t *testing.T) {
		withLanes(t, topicd.Options{}, Options{}, func(r laneRig) { test(r, r.pool.Lanes(standard.Path, "p")) })
	})
}

// move writes as the mover does: each attempt has a deadline, and a failed one closes the writer.
func move(ctx context.Context, w numberedWriter, messages []Numbered, attempts int) (err error) {
	for range attempts {
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		err = w.Write(limited, messages)
		cancel()
		if err == nil {
			return nil
		}
		w.Close()
		for i := range messages {
			messages[i].Tried = true
		}
	}
	return err
}
