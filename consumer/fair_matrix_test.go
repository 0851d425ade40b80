package consumer_test

import (
	"slices"
	"testing"

	"sqsgate/internal/testing/testsize"
)

// fairBound limits a figure of a split queue, as a multiple of the same figure in a queue of one partition.
type fairBound struct {
	kind, figure string
	of           func(fairResult) float64
	factor       float64
	isMinimum    bool
}

func waitsAtMost(kind string, factor float64) fairBound {
	return fairBound{kind, "longest wait", func(r fairResult) float64 { return r.longestWait }, factor, false}
}

func retriesWithin(kind string, factor float64) fairBound {
	return fairBound{kind, "longest retry gap", func(r fairResult) float64 { return r.longestRetryGap }, factor, false}
}

func drainsWithin(kind string, factor float64) fairBound {
	return fairBound{kind, "last delivery", func(r fairResult) float64 { return r.lastDelivery }, factor, false}
}

func getsAtMost(kind string, factor float64) fairBound {
	return fairBound{kind, "deliveries", func(r fairResult) float64 { return r.deliveries }, factor, false}
}

func getsAtLeast(kind string, factor float64) fairBound {
	bound := getsAtMost(kind, factor)
	bound.isMinimum = true
	return bound
}

type fairRow struct {
	name     string
	workload fairWorkload
	bounds   []fairBound
}

// These are the times of splits. The last makes four generations of partitions.
var (
	splitInTwo   = []float64{2}
	splitInTen   = slices.Repeat([]float64{2}, 9)
	splitInEight = []float64{1, 3, 3, 5, 5, 5, 5}
)

func noisyBursts(size, groups int, job float64, times ...float64) (list []fairSender) {
	for _, at := range times {
		list = append(list, fairSender{kind: "noisy", from: at, burst: size, groups: groups, job: job})
	}
	return list
}

func quietGroups(rate float64) fairSender {
	return fairSender{kind: "quiet", from: 20, rate: rate, groups: 200, job: 0.05}
}

func poisonBurst(size int, at float64) fairSender {
	return fairSender{kind: "poison", from: at, burst: size, job: 0.05, failures: alwaysFails}
}

// noisyGroupRows have quiet groups beside the backlogs of noisy ones.
func noisyGroupRows() []fairRow {
	return []fairRow{
		{
			"a noisy group",
			fairWorkload{senders: append(noisyBursts(400, 1, 2, 0, 3), quietGroups(10)), splits: splitInTwo},
			[]fairBound{waitsAtMost("quiet", 2.5), getsAtLeast("noisy", 0.95)},
		},
		{
			"two workers",
			fairWorkload{senders: append(noisyBursts(100, 1, 2, 0, 3), quietGroups(4)), splits: splitInTwo, workers: 2},
			[]fairBound{waitsAtMost("quiet", 2)},
		},
		{
			"four noisy groups in four generations",
			fairWorkload{senders: append(noisyBursts(200, 4, 2, 0, 2, 4, 6), quietGroups(10)), splits: splitInEight},
			[]fairBound{waitsAtMost("quiet", 4)},
		},
		{
			"two workers and four generations",
			fairWorkload{senders: append(noisyBursts(100, 1, 2, 0, 2, 4, 6), quietGroups(4)), splits: splitInEight, workers: 2},
			[]fairBound{waitsAtMost("quiet", 5)},
		},
		{
			"batches",
			fairWorkload{senders: append(noisyBursts(400, 1, 2, 0, 3), quietGroups(20)), splits: splitInTen, workers: 3, batch: 10},
			[]fairBound{waitsAtMost("quiet", 2.5)},
		},
		{
			"a noisy group's backlog in the parent",
			fairWorkload{
				senders: append(noisyBursts(800, 1, 2, 3), quietGroups(10), fairSender{kind: "old", burst: 150, groups: 1, job: 2}),
				splits:  splitInTwo,
			},
			[]fairBound{waitsAtMost("quiet", 2.5), waitsAtMost("old", 2.3)},
		},
		{
			"a group that needs a twentieth of the workers",
			fairWorkload{
				senders: []fairSender{{kind: "old", burst: 800, job: 1}, {kind: "lone", from: 20, rate: 0.5, groups: 1, job: 1}},
				splits:  splitInTwo,
			},
			[]fairBound{waitsAtMost("lone", 0.03)},
		},
		{
			"a group that needs a fifth of the workers",
			fairWorkload{
				senders: []fairSender{{kind: "old", burst: 800, job: 1}, {kind: "lone", from: 20, rate: 2, groups: 1, job: 1}},
				splits:  splitInTwo,
			},
			[]fairBound{waitsAtMost("lone", 0.6)},
		},
		{
			"a noisy group beside a backlog of half an hour",
			fairWorkload{
				senders: append(noisyBursts(1000, 1, 10, 0), fairSender{kind: "backlog", from: 3, burst: 2000, job: 10}),
				splits:  splitInTwo,
				end:     1800,
			},
			[]fairBound{getsAtLeast("noisy", 0.9), getsAtLeast("backlog", 0.9)},
		},
		{
			"fifty hot FIFO groups",
			fairWorkload{senders: append(noisyBursts(1000, 50, 1, 0), quietGroups(4)), splits: splitInTen, isFIFO: true},
			[]fairBound{waitsAtMost("quiet", 0.2)},
		},
	}
}

// poisonRows have messages that fail forever.
func poisonRows() []fairRow {
	return []fairRow{
		{
			"poison in a noisy group's parent",
			fairWorkload{senders: append(noisyBursts(400, 1, 4, 1, 3), quietGroups(10), poisonBurst(3, 0)), splits: splitInTwo},
			[]fairBound{waitsAtMost("quiet", 2.5), retriesWithin("poison", 2.5)},
		},
		{
			"poison beside a noisy group",
			fairWorkload{senders: append(noisyBursts(600, 1, 2, 0), poisonBurst(40, 3)), splits: splitInTen},
			[]fairBound{getsAtLeast("noisy", 0.97), retriesWithin("poison", 2.5)},
		},
		{
			"poison and quiet groups beside a noisy group, in batches",
			fairWorkload{
				senders: append(noisyBursts(3000, 1, 0.2, 0), quietGroups(10), poisonBurst(40, 3)),
				splits:  splitInTwo,
				workers: 3,
				batch:   10,
			},
			[]fairBound{getsAtLeast("noisy", 0.9)},
		},
		{
			"poison and an old backlog",
			fairWorkload{
				senders: []fairSender{{kind: "old", burst: 200, job: 1}, {kind: "new", from: 4, rate: 9.5, job: 1}, poisonBurst(20, 1)},
				splits:  splitInTen,
			},
			[]fairBound{waitsAtMost("new", 0.3)},
		},
		{
			"poison in four generations",
			fairWorkload{
				senders: []fairSender{
					poisonBurst(10, 0), poisonBurst(10, 2), poisonBurst(10, 4),
					{kind: "backlog", from: 6, burst: 2500, job: 0.05},
				},
				splits:  splitInEight,
				workers: 1,
			},
			[]fairBound{getsAtMost("poison", 1.2), getsAtLeast("poison", 0.5)},
		},
	}
}

// drainRows have failing messages that leave the queue in the end, beside a backlog that outlasts them.
func drainRows() []fairRow {
	backlog := fairSender{kind: "backlog", from: 3, burst: 3000, job: 1}
	afterOutage := fairSender{kind: "failed", burst: 150, job: 1, failures: 2}
	deadLetters := fairSender{kind: "failed", burst: 20, job: 1, failures: alwaysFails}

	return []fairRow{
		{
			"a backlog that has failed twice, and poison in the children",
			fairWorkload{senders: []fairSender{afterOutage, poisonBurst(10, 2.5), backlog}, splits: splitInTwo, end: 280},
			[]fairBound{drainsWithin("failed", 2)},
		},
		{
			"a FIFO backlog that has failed twice",
			fairWorkload{senders: []fairSender{afterOutage, backlog}, splits: splitInTwo, isFIFO: true, end: 280},
			[]fairBound{drainsWithin("failed", 0.8)},
		},
		{
			"dead letters",
			fairWorkload{senders: []fairSender{deadLetters, backlog}, splits: splitInTwo, maxReceives: 8, end: 200},
			[]fairBound{drainsWithin("failed", 2)},
		},
		{
			"FIFO dead letters",
			fairWorkload{senders: []fairSender{deadLetters, backlog}, splits: splitInTwo, isFIFO: true, maxReceives: 8, end: 200},
			[]fairBound{drainsWithin("failed", 0.5)},
		},
	}
}

// The messages are the same in every run, but simultaneous requests can come in any order. The bounds leave room for that.
func TestSplitQueueIsAsFairAsOnePartition(t *testing.T) {
	testsize.Long(t)

	for _, row := range slices.Concat(noisyGroupRows(), poisonRows(), drainRows()) {
		t.Run(row.name, func(t *testing.T) {
			unsplit := row.workload
			unsplit.splits = nil
			controls := unsplit.run(t)
			results := row.workload.run(t)

			for _, b := range row.bounds {
				b.check(t, b.of(results[b.kind]), b.of(controls[b.kind]))
			}
		})
	}
}

func (b fairBound) check(t *testing.T, got, control float64) {
	t.Helper()
	t.Logf("%s messages, %s: %.1f, and %.1f in one partition", b.kind, b.figure, got, control)

	switch {
	case control == 0:
		t.Errorf("the workload has no %s of %s messages to compare", b.figure, b.kind)
	case b.isMinimum && got < b.factor*control:
		t.Errorf("the ratio is %.2f, want at least %v", got/control, b.factor)
	case !b.isMinimum && got > b.factor*control:
		t.Errorf("the ratio is %.2f, want at most %v", got/control, b.factor)
	}
}
