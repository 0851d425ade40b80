package partition

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/topicd"
)

// A cluster with too many producer IDs forgets the sequence number of an active one. Its messages in flight are
// still written once, at the offsets in their results.
func TestForgottenNumbersWriteNothingTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control := topicd.NewControl()
		topics := embedded(t, topicd.Options{Control: control}, standard.Path, 1)
		p, err := New(Options{Topics: topics, Producers: 1})
		if err != nil {
			t.Fatal(err)
		}
		results := make(chan Result)
		var want []string
		write := func(body string) {
			want = append(want, body)
			go func() { results <- p.Write(t.Context(), standard, []Message{message("g", body)})[0] }()
			synctest.Wait()
		}
		write("first")
		if r := <-results; r.Err != nil {
			t.Fatal(r.Err)
		}
		release := control.HoldAcks(standard.Path)
		write("stored, not answered")
		if n := control.ForgetProducers(standard.Path, 0); n != 1 {
			t.Fatalf("%d producers forgotten", n)
		}
		control.KillSessions(standard.Path)
		release()
		if r := <-results; r.Err != nil || r.Offset != 1 {
			t.Errorf("%+v", r)
		}
		control.ForgetProducers(standard.Path, 0)
		write("refused at first")
		if r := <-results; r.Err != nil || r.Offset != 2 {
			t.Errorf("%+v", r)
		}
		closePool(t, p)
		if log := contents(t, topics, 0); !slices.Equal(log, want) {
			t.Errorf("the log has %q, want %q", log, want)
		}
	})
}

// Numbered messages, such as dead letters, are written once even if the server has forgotten the numbers of
// those that it stored without acknowledging them.
func TestForgottenNumbersMoveNothingTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control := topicd.NewControl()
		topics := embedded(t, topicd.Options{Control: control}, standard.Path, 1)
		p, err := New(Options{Topics: topics})
		if err != nil {
			t.Fatal(err)
		}
		defer closePool(t, p)
		s := p.Sequence(standard.Path, "moves")
		defer s.Close()
		var want []string
		for i := range int64(3) {
			body := fmt.Sprint("message ", i)
			want = append(want, body)
			release := control.HoldAcks(standard.Path)
			done := make(chan error)
			go func() {
				done <- s.Write(t.Context(), []Numbered{{
					Number: i + 1, Key: "k", Record: codec.Record{Codec: codec.Raw, Data: []byte(body)}, Since: time.Now().UnixMilli(),
				}})
			}()
			synctest.Wait()
			control.ForgetProducers(standard.Path, 0)
			control.KillSessions(standard.Path)
			release()
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		if log := contents(t, topics, 0); !slices.Equal(log, want) {
			t.Errorf("the log has %q, want %q", log, want)
		}
	})
}

// Two rejections are retried until they succeed: a serverless database is out of request units, or a partition
// cannot check deduplication IDs with its parents after a split.
func TestRejectedTemporarily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		topics, control := splitting(t)
		p, err := New(Options{Topics: topics})
		if err != nil {
			t.Fatal(err)
		}
		defer closePool(t, p)
		control.LimitThroughput("StreamWrite", 3)
		if r := p.Write(t.Context(), standard, []Message{identified("g", "a")})[0]; r.Err != nil {
			t.Error(r.Err)
		}
		if err := control.Split(standard.Path, 0); err != nil {
			t.Fatal(err)
		}
		control.LoseParents(standard.Path, 3)
		r := p.Write(t.Context(), standard, []Message{identified("g", "b")})[0]
		if r.Err != nil || r.Partition == 0 {
			t.Errorf("%+v", r)
		}
		if log := contents(t, topics, r.Partition); !slices.Equal(log, []string{"b"}) {
			t.Errorf("the child has %q", log)
		}
	})
}

// identified returns a message whose deduplication ID is its body.
func identified(group, body string) Message {
	m := message(group, body)
	m.Record.Metadata = append(m.Record.Metadata, codec.Item{Key: contentKey, Value: []byte(body)})
	return m
}
