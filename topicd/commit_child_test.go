package topicd

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

// eachProfile runs a test in virtual time under every profile and without one.
func eachProfile(t *testing.T, test func(t *testing.T, ts *testServer, control *Control, profile Profile)) {
	t.Helper()
	for _, profile := range append(Profiles(), "") {
		t.Run(cmp.Or(string(profile), "none"), func(t *testing.T) {
			control := NewControl()
			virtual(t, Options{Profile: profile, Control: control}, func(t *testing.T, ts *testServer) { test(t, ts, control, profile) })
		})
	}
}

// commitsLike returns the version whose commits a profile has.
func commitsLike(profile Profile) Profile {
	same := map[Profile]Profile{Profile251: ProfileNewest, Profile253: ProfileNewest, ProfileCloud: ProfileNewest, ProfileServerless: ProfileNewest, ProfileStrict: ProfileMain}
	return cmp.Or(same[profile], profile)
}

// createSplittable creates the empty topic "t" with the consumer "c", and with settings that every profile allows.
func (ts *testServer) createSplittable(t *testing.T) {
	t.Helper()
	wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: "t", Consumers: []*Ydb_Topic.Consumer{{Name: "c"}},
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{Strategy: scaleUp}},
	}))
}

// createLineage creates the topic "t" with the consumer "c", and splits its partition 0 into 1 and 2. The parent has
// three messages, and child 1 has two.
func (ts *testServer) createLineage(t *testing.T, control *Control) {
	t.Helper()
	ts.createSplittable(t)
	ts.fill(t, "t", 0, 3)
	ts.splitAndDescribe(t, control, 0)
	ts.fill(t, "t", 1, 2)
}

// splitAndDescribe splits a partition of "t", and takes the description that may be incomplete.
func (ts *testServer) splitAndDescribe(t *testing.T, control *Control, partition int64) {
	t.Helper()
	if err := control.Split("t", partition); err != nil {
		t.Fatal(err)
	}
	ts.describe(t, "t")
}

// offsets returns the committed offsets of "c" in "t" once the server is idle.
func (ts *testServer) offsets(t *testing.T) (out []int64) {
	t.Helper()
	testcheck.Elapse(transactionDelay)
	for _, p := range ts.describeConsumer(t, "t", "c").GetPartitions() {
		out = append(out, p.GetPartitionConsumerStats().GetCommittedOffset())
	}
	return out
}

func (ts *testServer) commitOffsetOf(t *testing.T, partition, offset int64) {
	t.Helper()
	req := &Ydb_Topic.CommitOffsetRequest{Path: "t", Consumer: "c", PartitionId: partition, Offset: offset}
	wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.CommitOffset(t.Context(), req))
}

// holder is a session of "c" that names partitions of "t", and discards what the server sends after their start.
type holder struct {
	*reader
	sessions map[int64]int64 // by partition
	status   atomic.Int32    // of the last message
}

// holdPartitions opens a holder. It starts partition 0 at parentFrom, unless that is nil.
func (ts *testServer) holdPartitions(t *testing.T, parentFrom *int64, partitions ...int64) *holder {
	t.Helper()
	h := &holder{reader: ts.mustReader(t, "t", "c", partitions...), sessions: make(map[int64]int64)}
	for range partitions {
		started := h.recvStart().GetPartitionSession()
		h.sessions[started.GetPartitionId()] = started.GetPartitionSessionId()
	}
	h.status.Store(int32(Ydb.StatusIds_SUCCESS))
	go func() {
		for {
			m, err := h.stream.Recv()
			if err != nil {
				return
			}
			h.status.Store(int32(m.GetStatus()))
		}
	}()
	for _, partition := range partitions {
		var from *int64
		if partition == 0 {
			from = parentFrom
		}
		h.confirm(h.sessions[partition], from, nil)
	}
	synctest.Wait()
	return h
}

func (h *holder) commitTo(partition, offset int64) {
	h.commit(h.sessions[partition], 0, offset)
	testcheck.Elapse(transactionDelay)
}

func (h *holder) lastStatus() Ydb.StatusIds_StatusCode {
	synctest.Wait()
	return Ydb.StatusIds_StatusCode(h.status.Load())
}

func TestCommitOnChild(t *testing.T) {
	parentEnd := int64(3)
	// An outcome has the offsets of the parent and of child 1, and the status of the child's session.
	const (
		waits        = "[0 0] SUCCESS"
		accepted     = "[0 2] SUCCESS"
		rejected     = "[0 0] UNAVAILABLE"
		onlyParent   = "[3 0] SUCCESS"
		bothFinished = "[3 2] SUCCESS"
	)
	versions := []Profile{"", Profile244, ProfileNewest, ProfileMain}
	for name, tc := range map[string]struct {
		run  func(t *testing.T, ts *testServer) *holder
		want [4]string // by versions
	}{
		"nobody holds the parent": {func(t *testing.T, ts *testServer) *holder {
			h := ts.holdPartitions(t, nil, 1)
			h.commitTo(1, 2)
			return h
		}, [4]string{waits, accepted, rejected, rejected}},
		"another session has committed the parent without reading": {func(t *testing.T, ts *testServer) *holder {
			ts.holdPartitions(t, nil, 0).commitTo(0, 3)
			h := ts.holdPartitions(t, nil, 1)
			h.commitTo(1, 2)
			return h
		}, [4]string{bothFinished, bothFinished, bothFinished, bothFinished}},
		"the session holds the parent": {func(t *testing.T, ts *testServer) *holder {
			h := ts.holdPartitions(t, nil, 0, 1)
			h.commitTo(1, 2)
			return h
		}, [4]string{waits, accepted, waits, waits}},
		"the session has read the parent without committing": {func(t *testing.T, ts *testServer) *holder {
			h := ts.holdPartitions(t, nil, 0, 1)
			h.credit(1 << 20)
			synctest.Wait()
			h.commitTo(1, 2)
			return h
		}, [4]string{waits, accepted, waits, waits}},
		"the session has committed the parent without reading": {func(t *testing.T, ts *testServer) *holder {
			h := ts.holdPartitions(t, nil, 0, 1)
			h.commitTo(0, 3)
			h.commitTo(1, 2)
			return h
		}, [4]string{bothFinished, bothFinished, onlyParent, onlyParent}},
		"the session reads the committed parent afterwards": {func(t *testing.T, ts *testServer) *holder {
			h := ts.holdPartitions(t, nil, 0, 1)
			h.commitTo(0, 3)
			h.commitTo(1, 2)
			h.credit(1 << 20)
			return h
		}, [4]string{bothFinished, bothFinished, bothFinished, bothFinished}},
		"the session has skipped the parent": {func(t *testing.T, ts *testServer) *holder {
			h := ts.holdPartitions(t, &parentEnd, 0, 1)
			h.commitTo(1, 2)
			return h
		}, [4]string{waits, accepted, waits, bothFinished}},
		"another session has skipped the parent": {func(t *testing.T, ts *testServer) *holder {
			ts.holdPartitions(t, &parentEnd, 0)
			h := ts.holdPartitions(t, nil, 1)
			h.commitTo(1, 2)
			return h
		}, [4]string{waits, accepted, rejected, bothFinished}},
	} {
		t.Run(name, func(t *testing.T) {
			eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
				ts.createLineage(t, control)
				h := tc.run(t, ts)
				got := fmt.Sprint(ts.offsets(t)[:2], " ", h.lastStatus())
				if want := tc.want[slices.Index(versions, commitsLike(profile))]; got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			})
		})
	}
}

// The check covers all ancestors, even behind a parent that is empty and therefore finished.
func TestCommitChecksGrandparent(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Profile: ProfileNewest, Control: control}, func(t *testing.T, ts *testServer) {
		ts.createLineage(t, control)
		ts.splitAndDescribe(t, control, 2)
		ts.fill(t, "t", 3, 1)
		h := ts.holdPartitions(t, nil, 3)
		h.commitTo(3, 1)
		if got := h.lastStatus(); got != Ydb.StatusIds_UNAVAILABLE {
			t.Errorf("the session has the status %v and the offsets %v", got, ts.offsets(t))
		}
	})
}

func TestCommitOffsetRelatives(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		for _, step := range []struct {
			partition, offset int64
			none, v244, later []int64
		}{
			{1, 2, []int64{3, 2, 0}, []int64{0, 2, 0}, []int64{3, 2, 0}},
			{0, 3, []int64{3, 2, 0}, []int64{3, 2, 0}, []int64{3, 0, 0}},
			{1, 1, []int64{3, 1, 0}, []int64{3, 1, 0}, []int64{3, 1, 0}},
			{1, 0, []int64{3, 0, 0}, []int64{3, 0, 0}, []int64{3, 0, 0}},
		} {
			ts.commitOffsetOf(t, step.partition, step.offset)
			want, special := map[Profile][]int64{"": step.none, Profile244: step.v244}[profile]
			if !special {
				want = step.later
			}
			if got := ts.offsets(t); !slices.Equal(got, want) {
				t.Errorf("after setting partition %d to %d, the offsets are %v, want %v", step.partition, step.offset, got, want)
			}
		}
	})
}

// YDB's releases end the session only at its next read or commit.
func TestCommitOffsetEndsSession(t *testing.T) {
	for name, next := range map[string]func(h *holder, partition int64){
		"read":   func(h *holder, _ int64) { h.credit(1 << 20) },
		"commit": func(h *holder, partition int64) { h.commitTo(partition, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
				ts.createLineage(t, control)
				sessions := []*holder{ts.holdPartitions(t, nil, 0), ts.holdPartitions(t, nil, 1)}
				ts.commitOffsetOf(t, 0, 3)

				for partition, h := range sessions {
					if ended := h.lastStatus() == Ydb.StatusIds_SESSION_EXPIRED; ended != (profile == ProfileMain) {
						t.Errorf("the idle session of partition %d has the status %v", partition, h.lastStatus())
					}
					next(h, int64(partition))
					affected := profile != "" && (partition == 0 || profile != Profile244)
					if ended := h.lastStatus() == Ydb.StatusIds_SESSION_EXPIRED; ended != affected {
						t.Errorf("the session of partition %d has the status %v", partition, h.lastStatus())
					}
				}
			})
		})
	}
}
