package topicclient

import (
	"context"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/trace"
)

// trace returns the hooks through which the SDK's reader reports to the inbox. Its documented callbacks come too late,
// because they wait behind the buffered messages. Unlike those, a trace is not replaced by one in ReaderOptions.SDK.
func (in *inbox) trace() trace.Topic {
	return trace.Topic{
		OnReaderReceiveGRPCMessage: func(info trace.TopicReaderReceiveGRPCMessageInfo) {
			if info.Error == nil {
				in.noteResponse(info.Message)
			}
		},
		OnReaderPartitionReadStartResponse: func(info trace.TopicReaderPartitionReadStartResponseStartInfo) func(trace.TopicReaderPartitionReadStartResponseDoneInfo) {
			in.noteConfirmed(*info.PartitionContext, info.PartitionSessionID)
			return nil
		},
	}
}

// byID returns the assignment with the ID of a partition session, or nil. The mutex is held.
func (in *inbox) byID(id int64) *assignment {
	return in.find(func(a *assignment) bool { return a.id == id })
}

// byContext returns the assignment with the SDK's context of a partition session, or nil. The mutex is held.
func (in *inbox) byContext(ctx context.Context) *assignment {
	return in.find(func(a *assignment) bool { return a.ctx == ctx })
}

// noteResponse sees each message of the server before the SDK handles it.
func (in *inbox) noteResponse(response *Ydb_Topic.StreamReadMessage_FromServer) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if response.GetInitResponse() != nil {
		in.dropAll()
		in.sessions++
	}
	if start := response.GetStartPartitionSessionRequest(); start != nil {
		in.noteStart(start)
	}
	if stop := response.GetStopPartitionSessionRequest(); stop != nil {
		in.noteStop(stop)
	}
	if end := response.GetEndPartitionSession(); end != nil {
		in.noteEnd(end)
	}
	for _, data := range response.GetReadResponse().GetPartitionData() {
		in.noteData(data)
	}
	for _, commit := range response.GetCommitOffsetResponse().GetPartitionsCommittedOffsets() {
		if a := in.byID(commit.GetPartitionSessionId()); a != nil {
			a.committed = max(a.committed, commit.GetCommittedOffset())
			a.owedSince = time.Now()
		}
	}
	in.wakePump.send()
	in.notify()
}

func (in *inbox) noteStart(start *Ydb_Topic.StreamReadMessage_StartPartitionSessionRequest) {
	a := &assignment{
		id:         start.GetPartitionSession().GetPartitionSessionId(),
		partition:  start.GetPartitionSession().GetPartitionId(),
		received:   start.GetCommittedOffset(),
		committed:  start.GetCommittedOffset(),
		endAtStart: start.GetPartitionOffsets().GetEnd(),
	}
	a.follow(in.assigned)
	in.assigned = append(in.assigned, a)
}

func (in *inbox) noteStop(stop *Ydb_Topic.StreamReadMessage_StopPartitionSessionRequest) {
	a := in.byID(stop.GetPartitionSessionId())
	if a == nil {
		return
	}
	if !stop.GetGraceful() {
		in.drop(a)
		return
	}
	a.stopping = true
	in.resize(a, func() { a.truncate(0) })
}

func (in *inbox) noteEnd(end *Ydb_Topic.StreamReadMessage_EndPartitionSession) {
	parent := in.byID(end.GetPartitionSessionId())
	if parent == nil {
		return
	}
	parent.children = end.GetChildPartitionIds()
	for _, a := range in.assigned {
		if slices.Contains(parent.children, a.partition) {
			a.after = []*assignment{parent}
		}
	}
}

func (in *inbox) noteData(data *Ydb_Topic.StreamReadMessage_ReadResponse_PartitionData) {
	a := in.byID(data.GetPartitionSessionId())
	if a == nil {
		return
	}
	for _, batch := range data.GetBatches() {
		for _, m := range batch.GetMessageData() {
			size := len(m.GetData())
			for _, item := range m.GetMetadataItems() {
				size += len(item.GetKey()) + len(item.GetValue())
			}
			a.inSDK = append(a.inSDK, size)
			a.received = m.GetOffset() + 1
		}
	}
}

// noteConfirmed is called before the SDK confirms the start of an assignment, which ends with ctx.
func (in *inbox) noteConfirmed(ctx context.Context, id int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	a := in.byID(id)
	if a == nil || ctx.Err() != nil { // An earlier session can have the same ID.
		return
	}
	a.ctx = ctx
	context.AfterFunc(ctx, func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.drop(a)
	})
}

// startOffset lets an assignment start at the end of its partition, if the previous session has found only a gap there.
// The SDK then commits that offset.
func (in *inbox) startOffset(ctx context.Context, _ topicoptions.GetPartitionStartOffsetRequest) (response topicoptions.GetPartitionStartOffsetResponse, _ error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if a := in.byContext(ctx); a != nil {
		if end := in.gapEnds[a.partition]; end == a.endAtStart && a.committed < end {
			response.StartFrom(end)
		}
		delete(in.gapEnds, a.partition)
	}
	return response, nil
}
