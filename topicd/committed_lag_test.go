package topicd

import (
	"fmt"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// lags returns the lag of "c" in each partition of "t", and then in the whole topic.
func (ts *testServer) lags(t *testing.T) (out []time.Duration) {
	t.Helper()
	for _, p := range ts.describeConsumer(t, "t", "c").GetPartitions() {
		out = append(out, p.GetPartitionConsumerStats().GetMaxCommittedTimeLag().AsDuration())
	}
	return append(out, ts.describe(t, "t").GetConsumers()[0].GetConsumerStats().GetMaxCommittedTimeLag().AsDuration())
}

func TestCommittedLag(t *testing.T) {
	for profile, want := range map[Profile][4]string{
		"":         {"[5s 3s 0s 0s]", "[1s 3s 0s 0s]", "[1s 0s 0s 0s]", "[0s 0s 0s 0s]"},
		Profile251: {"[5s 3s 0s 5s]", "[1s 3s 0s 3s]", "[1s 0s 0s 1s]", "[24h0m0s 0s 0s 24h0m0s]"},
		Profile244: {"[0s 0s 0s 0s]", "[0s 0s 0s 0s]", "[0s 0s 0s 0s]", "[0s 0s 0s 0s]"},
	} {
		for _, tailBytes := range []int64{1, 1 << 20} {
			control := NewControl()
			virtual(t, Options{Profile: profile, Control: control, TailBytes: tailBytes}, func(t *testing.T, ts *testServer) {
				ts.createTopic(t, "t", 3, "c")
				for i, partition := range []int64{0, 1, 0} {
					w := ts.mustWriter(t, "t", fmt.Sprint("p", i), partition)
					w.request(1, message(1, "x"))
					w.acks()
					testcheck.Sleep(time.Duration(2-i/2) * time.Second)
				}

				for i, step := range []func(){
					func() {},
					func() { ts.commitOffsetOf(t, 0, 1) },
					func() { ts.commitOffsetOf(t, 1, 1) },
					func() { testcheck.Must(t, control.Expire("t")) },
				} {
					step()
					if got := fmt.Sprint(ts.lags(t)); got != want[i] {
						t.Errorf("profile %q, cache of %d bytes, step %d: the lags are %s, want %s", profile, tailBytes, i, got, want[i])
					}
				}
			})
		}
	}
}
