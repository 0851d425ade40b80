package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

func TestPartitionThatShouldNotSplitUsesOneProducer(t *testing.T) {
	for name, tt := range map[string]struct {
		topic     Topic
		strategy  Ydb_Topic.AutoPartitioningStrategy
		maxActive int64
		want      int // for a partition with a quarter of the keys, and one with the rest
	}{
		"both are wide enough":        {topic: fifo, maxActive: 5, want: 8 + 8},
		"a narrow FIFO partition":     {topic: fifo, maxActive: 4, want: 1 + 8},
		"a narrow standard partition": {topic: standard, maxActive: 4, want: 8 + 8},
		"FIFO at the maximum":         {topic: fifo, maxActive: 2, want: 1 + 1},
		"standard at the maximum":     {topic: standard, maxActive: 2, want: 1 + 1},
		"paused":                      {topic: fifo, maxActive: 5, strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_PAUSED, want: 1 + 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				quarter := []byte{0x40}
				s := newScripted(Info{ID: 0, Active: true, To: quarter}, Info{ID: 1, Active: true, From: quarter})
				s.strategy = tt.strategy
				s.maxActive = tt.maxActive
				p := newPool(t, s, Options{})
				defer closePool(t, p)

				for n := range 200 {
					testcheck.Must(t, p.Write(t.Context(), tt.topic, []Message{message(fmt.Sprint(n), "body")})[0].Err)
				}

				if len(s.opened) != tt.want {
					t.Errorf("the producers are %q, want %d", s.opened, tt.want)
				}
			})
		})
	}
}

func TestProducersReturnInTwoSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripted(Info{ID: 0, Active: true})
		s.maxActive = 1
		p := newPool(t, s, Options{})
		defer closePool(t, p)

		for _, want := range []int{1, 2, 8} {
			for n := range 100 {
				testcheck.Must(t, p.Write(t.Context(), fifo, []Message{message(fmt.Sprint(n), "body")})[0].Err)
			}
			if len(s.opened) != want {
				t.Errorf("the producers are %q, want %d", s.opened, want)
			}

			testcheck.Sleep(balanceSpan)
			s.showMaximum(t, p.existing(fifo.Path), 2)
		}
	})
}

// showMaximum changes the maximum of the topic, and has the pool describe it.
func (s *scripted) showMaximum(t *testing.T, to *topic, maxActive int64) {
	s.mu.Lock()
	s.maxActive = maxActive
	s.mu.Unlock()

	_, err := to.refresh(t.Context(), to.known())
	testcheck.Must(t, err)
}

func TestGroupKeepsItsOrderWhenTheProducersChange(t *testing.T) {
	for _, maxima := range [][2]int64{{1, 2}, {2, 1}} {
		synctest.Test(t, func(t *testing.T) {
			s := newScripted(Info{ID: 0, Active: true})
			s.maxActive = maxima[0]
			s.onWrite = func(_ string, r *Ydb_Topic.StreamWriteMessage_WriteRequest) fate {
				if string(r.GetMessages()[0].GetData()) == "early" {
					testcheck.Sleep(3 * time.Second)
				}
				return fate{}
			}
			p := newPool(t, s, Options{})
			defer closePool(t, p)

			const group = "a" // Its hash is in the lower half, and the single producer's is in the upper.
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if r := p.Write(ctx, standard, []Message{message(group, "early")})[0]; !errors.Is(r.Err, ErrUnavailable) {
				t.Fatalf("got %+v", r)
			}

			s.showMaximum(t, p.existing(standard.Path), maxima[1])

			s.check(t, p.Write(t.Context(), standard, []Message{message(group, "late")})[0], "late")
			if log := s.bodies(0); !slices.Equal(log, []string{"early", "late"}) || len(s.opened) != 2 {
				t.Errorf("with the maxima %v, the producers %q have written %q", maxima, s.opened, log)
			}
		})
	}
}
