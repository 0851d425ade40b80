package partition

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func TestSendIsResentAfterLostOwnership(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
			disown := disownable(r.control)
			offset := int64(0)
			for _, batch := range [][]Message{
				{identified("g", "1")},
				{identified("g", "2")},
				{identified("g", "3"), identified("g", "4")},
				{identified("g", "5")},
			} {
				for _, got := range r.pool.Write(r.Context(), Topic{Path: standard.Path, FIFO: fifo}, batch) {
					if got.Err != nil || got.Offset != offset {
						r.Errorf("got %+v, want offset %d", got, offset)
					}
					offset++
				}
				disown()
			}
			r.want(1, 2, 3, 4, 5)
		})
	}
}

// The script gives the outcome of each request in turn. A request that is not in it succeeds.
func TestRequestsAfterRejection(t *testing.T) {
	for name, tt := range map[string]struct {
		bodies   []string
		failing  []int // positions of the requests that fail
		requests string
		rejected string
		sessions int
	}{
		"the first resend keeps the batch":     {[]string{"a", "b", "c"}, []int{0}, "[[a b c] [a b c]]", "[]", 2},
		"a first failure rejects nothing":      {[]string{"a"}, []int{0}, "[[a] [a]]", "[]", 2},
		"a second failure alone rejects":       {[]string{"a"}, []int{0, 1}, "[[a] [a]]", "[a]", 2},
		"a later request rejects nothing":      {[]string{"a", "b"}, []int{0, 1, 3}, "[[a b] [a b] [a] [b] [b]]", "[]", 4},
		"a rejection spares the other entries": {[]string{"a", "b", "c"}, []int{0, 1, 3, 4}, "[[a b c] [a b c] [a] [b] [b] [c]]", "[b]", 5},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScripted(Info{ID: 0, Active: true})
				var requests [][]string
				s.onWrite = func(_ string, r *Ydb_Topic.StreamWriteMessage_WriteRequest) fate {
					var bodies []string
					for _, m := range r.GetMessages() {
						bodies = append(bodies, string(m.GetData()))
					}
					requests = append(requests, bodies)
					if slices.Contains(tt.failing, len(requests)-1) {
						return fate{before: errDisowned}
					}
					return fate{}
				}
				p := newPool(t, s, Options{})
				var batch []Message
				for _, body := range tt.bodies {
					batch = append(batch, message("g", body))
				}
				var rejected []string
				for i, r := range p.Write(t.Context(), standard, batch) {
					if errors.Is(r.Err, ErrRejected) {
						rejected = append(rejected, tt.bodies[i])
					} else {
						s.check(t, r, tt.bodies[i])
					}
				}
				closePool(t, p)
				if fmt.Sprint(requests) != tt.requests || fmt.Sprint(rejected) != tt.rejected || len(s.opened) != tt.sessions {
					t.Errorf("requests %v in %d sessions, rejected %v; want %+v", requests, len(s.opened), rejected, tt)
				}
			})
		})
	}
}

// Neither a lost session nor the search that it causes rejects a valid message.
func TestMoveIsResentAfterLostOwnership(t *testing.T) {
	withNumbered(t, func(r laneRig, w numberedWriter) {
		disown := disownable(r.control)
		for first := 1; first < 7; first += 2 {
			testcheck.Must(r, w.Write(r.Context(), inGroup(lowGroup, first, first+1)))
			disown()
		}
		batch := inGroup(lowGroup, 7, 8, 9)
		batch[1].Record.Codec = codec.Gzip
		var rejected *RejectedError
		if err := w.Write(r.Context(), batch); !errors.As(err, &rejected) || rejected.Number != 8 {
			r.Fatalf("got %v", err)
		}
		testcheck.Must(r, w.Write(r.Context(), batch[2:]))
		if got := r.stored(); !slices.Equal(got, []int{1, 2, 3, 4, 5, 6, 7, 9}) {
			r.Errorf("the topic has %v", got)
		}
	})
}

// rejectNumbers makes the server reject each request that has one of the numbers. It returns the count of all write requests.
func (r laneRig) rejectNumbers(numbers ...int) *atomic.Int64 {
	requests := new(atomic.Int64)
	r.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		messages := m.GetWriteRequest().GetMessages()
		if len(messages) > 0 {
			requests.Add(1)
		}
		if slices.ContainsFunc(messages, func(d *messageData) bool { return slices.Contains(numbers, int(d.GetSeqNo())) }) {
			return topicd.Fault{Status: Ydb.StatusIds_BAD_REQUEST}
		}
		return topicd.Fault{}
	})
	return requests
}

func TestRejectedMoveCostsFewRequests(t *testing.T) {
	numbers := make([]int, 256)
	for i := range numbers {
		numbers[i] = i + 1
	}

	// A message with a codec of its own is alone in its request. Any other takes up to eight halvings of two requests each.
	for codecID, limit := range map[int32]int64{codec.Gzip: 4, codec.Raw: 6 + 2*8} {
		for _, invalid := range []int{1, 6, 130, 256} {
			withNumbered(t, func(r laneRig, w numberedWriter) {
				requests := r.rejectNumbers(invalid)
				batch := inGroup(lowGroup, numbers...)
				batch[invalid-1].Record.Codec = codecID

				var rejected *RejectedError
				if err := w.Write(r.Context(), batch); !errors.As(err, &rejected) || rejected.Number != int64(invalid) {
					r.Fatalf("got %v, want the rejection of message %d", err, invalid)
				}
				testcheck.Must(r, w.Write(r.Context(), batch[invalid:]))

				if got := requests.Load(); got > limit {
					r.Errorf("message %d with codec %d cost %d requests, want at most %d", invalid, codecID, got, limit)
				}
				if got := r.stored(); !slices.Equal(got, slices.Concat(numbers[:invalid-1], numbers[invalid:])) {
					r.Errorf("after the rejection of message %d, the topic has %v", invalid, got)
				}
			})
		}
	}
}

func TestClusteredRejectionsCostFewRequests(t *testing.T) {
	const count = 30
	var valid, invalid []int
	for i := range count {
		valid = append(valid, 3*i+1, 3*i+2)
		invalid = append(invalid, 3*i+3)
	}
	all := slices.Concat(valid, invalid)
	slices.Sort(all)

	// Each invalid message takes two requests. If its codec does not set it apart, the valid ones go alone too, after two searches.
	for codecID, limit := range map[int32]int64{codec.Gzip: 3 * count, codec.Raw: 4*count + 2*6} {
		withNumbered(t, func(r laneRig, w numberedWriter) {
			requests := r.rejectNumbers(invalid...)
			batch := inGroup(lowGroup, all...)
			for _, number := range invalid {
				batch[number-1].Record.Codec = codecID
			}

			for _, number := range invalid {
				var rejected *RejectedError
				if err := w.Write(r.Context(), batch[number-3:]); !errors.As(err, &rejected) || rejected.Number != int64(number) {
					r.Fatalf("got %v, want the rejection of message %d", err, number)
				}
			}

			if got := requests.Load(); got > limit {
				r.Errorf("codec %d cost %d requests, want at most %d", codecID, got, limit)
			}
			if got := r.stored(); !slices.Equal(got, valid) {
				r.Errorf("the topic has %v", got)
			}
		})
	}
}
