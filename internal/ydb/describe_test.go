package ydb_test

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// withSplittable runs a test on a stable release and on the newest code. The topic is autopartitioned, and has the
// consumer "c" and three messages in partition 0.
func withSplittable(t *testing.T, partitions int64, test func(*testing.T, *fixture)) {
	t.Helper()
	for _, profile := range []topicd.Profile{topicd.Profile253, topicd.ProfileMain} {
		t.Run(string(profile), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := testserver.Start(t, topicd.Options{Profile: profile})
				f := &fixture{t: t, control: server.Control, conn: server.Conn}
				resp, err := f.conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
					Path: topic, Consumers: []*Ydb_Topic.Consumer{{Name: "c"}},
					PartitioningSettings: &Ydb_Topic.PartitioningSettings{
						MinActivePartitions: partitions, MaxActivePartitions: 10,
						AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
							Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
						},
					},
				})
				testcheck.Must(f.t, ydb.Operation(resp.GetOperation(), err, nil))
				f.writeMany(3, []byte("x"))
				test(t, f)
			})
		})
	}
}

var (
	withStats    = ydb.DescribeRequest{Path: topic, Stats: true}
	withConsumer = ydb.DescribeRequest{Path: topic, Consumer: "c"}
)

func (f *fixture) describe(req ydb.DescribeRequest) *ydb.Description {
	f.t.Helper()
	d, err := ydb.Describe(f.t.Context(), f.conn.Topics(), req)
	testcheck.Must(f.t, err)
	return d
}

func (f *fixture) commitOffset(offset int64) {
	f.t.Helper()
	resp, err := f.conn.Topics().CommitOffset(f.t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: topic, Consumer: "c", Offset: offset})
	testcheck.Must(f.t, ydb.Operation(resp.GetOperation(), err, nil))
}

type partitionInfo = Ydb_Topic.DescribeTopicResult_PartitionInfo

// listPartitions makes DescribeTopic list these partitions, for shapes that topicd does not produce.
func (f *fixture) listPartitions(partitions []*partitionInfo) (remove func()) {
	result, err := anypb.New(&Ydb_Topic.DescribeTopicResult{Partitions: partitions})
	testcheck.Must(f.t, err)
	answer := &Ydb_Topic.DescribeTopicResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: result}}
	return f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Method == "DescribeTopic" && p.Direction != topicd.FromClient {
			return topicd.Fault{Response: answer}
		}
		return topicd.Fault{}
	})
}

func active(id int64, from, to string, parents ...int64) *partitionInfo {
	keys := &Ydb_Topic.PartitionKeyRange{FromBound: []byte(from), ToBound: []byte(to)}
	return &partitionInfo{PartitionId: id, Active: true, KeyRange: keys, ParentPartitionIds: parents}
}

func inactive(id int64, children ...int64) *partitionInfo {
	return &partitionInfo{PartitionId: id, ChildPartitionIds: children}
}

func TestDescribeChecksThePartitions(t *testing.T) {
	withSplittable(t, 1, func(t *testing.T, f *fixture) {
		for _, c := range []struct {
			name       string
			complete   bool
			partitions []*partitionInfo
		}{
			{"no partition", false, nil},
			{"no first range", false, []*partitionInfo{active(0, "m", "")}},
			{"no last range", false, []*partitionInfo{active(0, "", "m")}},
			{"a gap", false, []*partitionInfo{active(0, "", "g"), active(1, "m", "")}},
			{"inactive without children", false, []*partitionInfo{inactive(0), active(1, "", "")}},
			{"a missing child", false, []*partitionInfo{inactive(0, 1, 2), active(1, "", "", 0)}},
			{"a missing root without bounds", false, []*partitionInfo{active(0, "", ""), active(2, "", "")}},
			{"no bounds", true, []*partitionInfo{active(1, "", ""), active(0, "", "")}},
			{"a split", true, []*partitionInfo{inactive(0, 1, 2), active(1, "", "m", 0), active(2, "m", "", 0)}},
			{"removed ancestors", true, []*partitionInfo{active(3, "", "m", 1), active(4, "m", "", 1)}},
			{"a chain that is not in byte order", true, []*partitionInfo{active(0, "", "m"), active(1, "m", "g"), active(2, "g", "")}},
			{"bounds on only some partitions", true, []*partitionInfo{active(0, "", "m"), active(1, "m", ""), active(2, "", "")}},
		} {
			remove := f.listPartitions(c.partitions)
			_, err := ydb.Describe(t.Context(), f.conn.Topics(), ydb.DescribeRequest{Path: topic})
			if c.complete && err != nil || !c.complete && !errors.Is(err, ydb.ErrNotDescribed) {
				t.Errorf("%s: got %v, want complete=%v", c.name, err, c.complete)
			}
			if _, err := ydb.DescribeSettings(t.Context(), f.conn.Topics(), topic); err != nil {
				t.Errorf("%s: the settings: %v", c.name, err)
			}
			remove()
		}
		defer f.listPartitions([]*partitionInfo{active(0, "", "")})()
		if _, err := ydb.Describe(t.Context(), f.conn.Topics(), withStats); !errors.Is(err, ydb.ErrNotDescribed) {
			t.Errorf("without statistics: %v", err)
		}
	})
}

func TestDescribeWaitsForASplittingPartition(t *testing.T) {
	withSplittable(t, 2, func(t *testing.T, f *fixture) {
		f.commitOffset(2)
		f.control.IncompleteDescriptions(topic, 0, 3)
		if p := f.describe(withStats).Partition(0); p == nil || p.End != 3 {
			t.Errorf("partition 0 is %+v, want the end 3", p)
		}
		// Only DescribeConsumer is incomplete.
		var once sync.Once
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeConsumer" {
				once.Do(func() { f.control.IncompleteDescriptions(topic, 0, 1) })
			}
			return topicd.Fault{}
		})
		if p := f.describe(withConsumer).Partition(0); p.End != 3 || p.Committed != 2 || f.control.Calls("DescribeConsumer") != 2 {
			t.Errorf("partition 0 is %+v after %d calls, want the end 3 and the offset 2 after two", p, f.control.Calls("DescribeConsumer"))
		}
	})
}

// A partition gets a last message and splits between the two calls. It must not be inactive with its earlier end.
func TestDescribeAcrossASplit(t *testing.T) {
	withSplittable(t, 1, func(t *testing.T, f *fixture) {
		var calls []string
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction != topicd.FromClient || p.Stream != 0 {
				return topicd.Fault{}
			}
			calls = append(calls, p.Method)
			if len(calls) == 2 {
				return topicd.Fault{Delay: time.Second}
			}
			return topicd.Fault{}
		})
		var splitting sync.WaitGroup
		splitting.Go(func() {
			synctest.Wait()
			f.write()
			testcheck.Must(f.t, f.control.Split(topic, 0))
		})
		d := f.describe(withConsumer)
		splitting.Wait()
		if p := d.Partition(0); p.Active || p.End != 4 || len(d.Partitions) != 3 || !slices.Equal(d.Partition(2).Parents, []int64{0}) {
			t.Errorf("got %+v, want an inactive parent with the end 4, and two children", d.Partitions)
		}
		if want := []string{"DescribeTopic", "DescribeConsumer", "DescribeTopic", "DescribeConsumer"}; !slices.Equal(calls, want) {
			t.Errorf("the calls were %v, want %v", calls, want)
		}
	})
}

func TestDescribeRetriesFailedLookups(t *testing.T) {
	withSplittable(t, 1, func(t *testing.T, f *fixture) {
		f.control.FailLookups(topic, 6)
		f.describe(withStats)

		release := f.control.FailLookups(topic, 1000)
		began, before := time.Now(), f.control.Calls("DescribeTopic")
		_, err := ydb.Describe(t.Context(), f.conn.Topics(), withConsumer)
		if !errors.Is(err, ydb.ErrNotDescribed) || !ydb.Retryable(err) || ydb.Missing(err) {
			t.Errorf("got %v, want a retryable error", err)
		}
		if calls, took := f.control.Calls("DescribeTopic")-before, time.Since(began); calls != 7 || took > 1300*time.Millisecond {
			t.Errorf("%d calls in %v, want 7 within 1.3 s", calls, took)
		}
		release()

		for _, req := range []ydb.DescribeRequest{{Path: "/local/none"}, {Path: topic, Consumer: "none"}} {
			began = time.Now()
			if _, err := ydb.Describe(t.Context(), f.conn.Topics(), req); !ydb.Missing(err) || time.Since(began) > 0 {
				t.Errorf("%+v: got %v after %v, want a missing object at once", req, err, time.Since(began))
			}
		}
	})
}

func TestDescribeClearsTheBoundsOfAChangefeed(t *testing.T) {
	withSplittable(t, 2, func(t *testing.T, f *fixture) {
		if d := f.describe(withStats); len(d.Partitions[0].To) == 0 {
			t.Errorf("a topic lost its hash bounds: %+v", d.Partitions)
		}
		// The bounds of two partitions are always in byte order, but they are not hashes either.
		for path, partitions := range map[string]int64{"/local/small/feed": 2, "/local/large/feed": 5} {
			testcheck.Must(f.t, f.control.CreateChangefeed(path, partitions))
			d := f.describe(ydb.DescribeRequest{Path: path})
			if len(d.Topic.GetPartitions()[0].GetKeyRange().GetToBound()) == 0 {
				t.Fatalf("the server gave %s no bounds", path)
			}
			if slices.ContainsFunc(d.Partitions, func(p ydb.Partition) bool { return len(p.From)+len(p.To) > 0 }) {
				t.Errorf("%s has key ranges: %+v", path, d.Partitions)
			}
		}
	})
}

func TestCommittedNeverGuesses(t *testing.T) {
	withSplittable(t, 2, func(t *testing.T, f *fixture) {
		f.commitOffset(2)
		for name, inject := range map[string]func(){
			"a split":         func() { f.control.IncompleteDescriptions(topic, 0, 2) },
			"a failed lookup": func() { f.control.FailLookups(topic, 2) },
		} {
			inject()
			if offset, err := ydb.Committed(t.Context(), f.conn.Topics(), topic, "c", 0); offset != 2 || err != nil {
				t.Errorf("during %s: got %d, %v, want 2", name, offset, err)
			}
		}
		if _, err := ydb.Committed(t.Context(), f.conn.Topics(), topic, "c", 2); !errors.Is(err, ydb.ErrNoPartition) {
			t.Errorf("a partition that does not exist: %v", err)
		}
	})
}

// A reader learns where an emptied partition ends only by describing it.
func TestRetainedNeverGuesses(t *testing.T) {
	for name, inject := range map[string]func(*topicd.Control){
		"a split":         func(c *topicd.Control) { c.IncompleteDescriptions(topic, 0, 2) },
		"a failed lookup": func(c *topicd.Control) { c.FailLookups(topic, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			withSplittable(t, 1, func(t *testing.T, f *fixture) {
				inject(f.control)
				if start, end, err := ydb.Retained(t.Context(), f.conn.Topics(), topic, 0); start != 0 || end != 3 || err != nil {
					t.Errorf("got [%d, %d), %v, want [0, 3)", start, end, err)
				}
			})
		})
	}
}

func TestMarksOfReaders(t *testing.T) {
	const startTime = 1_800_000_000
	current := ydb.ReaderMark()["_version"]
	queue := ydb.MarkQueue("c").GetSetReadFrom().GetSeconds()
	for name, c := range map[string]struct {
		version  string
		readFrom int64
		want     bool
	}{
		"added":                          {version: current, want: true},
		"added with a start time":        {version: current, readFrom: startTime, want: true},
		"added by 0.22":                  {version: "1800000100", want: true},
		"added by 0.22, with no time":    {version: "4294967295", want: true},
		"opened by 0.22, on a new topic": {readFrom: 100_000_000, want: true},
		"opened by 0.22, on an old one":  {readFrom: 699_999_998, want: true},
		"without marks":                  {},
		"only a start time":              {readFrom: startTime},
		"another application's values":   {version: "7", readFrom: 1},
		"added by a gateway":             {version: ydb.GatewayMark()["_version"]},
		"made a queue":                   {version: current, readFrom: queue},
		"a queue no more":                {readFrom: queue - 1},
	} {
		consumer := &Ydb_Topic.Consumer{
			Name: "c", Attributes: map[string]string{"_version": c.version}, ReadFrom: &timestamppb.Timestamp{Seconds: c.readFrom},
		}
		if got := ydb.AddedByReader(consumer); got != c.want {
			t.Errorf("%s: AddedByReader is %t, want %t", name, got, c.want)
		}
		if got := ydb.ReadFrom(consumer); got.IsZero() == (c.readFrom == startTime) {
			t.Errorf("%s: the start time is %v, but only one of %d s may count", name, got, startTime)
		}
	}
}
