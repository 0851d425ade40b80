package sqs_test

import (
	"flag"
	"testing"
	"time"

	"sqsgate/internal/testing/testsize"
)

var overloadSeed = flag.Uint64("overload.seed", 1, "seed of the groups, arrival times and retries in the overload tests; the bounds are those of seed 1")

// The figures of a workload. The first three are the confirmed messages as a percentage of something. Each sender also
// has a figure under its name: the percentage of its messages that were confirmed or, for a sequential sender,
// its confirmed messages per second.
const (
	ofCapacity       = "capacity"  // of the messages that the queue's limits allow
	ofStored         = "stored"    // of the stored messages; the others belong to failed requests
	ofResponses      = "responses" // of the entries of successful requests; the others are in Failed
	activePartitions = "partitions"
)

// atLeast has the lower bounds of figures.
type atLeast map[string]float64

type overloadRow struct {
	name     string
	workload overload
	bounds   atLeast
}

func quietBatches(rate float64) overloadSender {
	return overloadSender{name: "quiet", rate: rate, noRetries: true}
}

func quietSingles() overloadSender {
	return overloadSender{name: "singles", rate: 6, single: true, noRetries: true}
}

func largeBatches() overloadSender {
	return overloadSender{name: "large", rate: 100, body: 3 * overloadBody, noRetries: true}
}

func checkOverloads(t *testing.T, rows []overloadRow) {
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			figures := row.workload.measure(t, *overloadSeed)

			t.Logf("%s: %v", row.name, figures)
			for name, bound := range row.bounds {
				if figures[name] < bound {
					t.Errorf("the figure %q is %.1f, want at least %.0f", name, figures[name], bound)
				}
			}
		})
	}
}

// These are short forms of the rows 03, 13 and 16 below.
func TestOverloadedQueueServesSuccessfulRequests(t *testing.T) {
	t.Parallel()
	checkOverloads(t, []overloadRow{
		{
			"hot group at the message rate",
			overload{rate: 300, partitions: 8, seconds: 3, senders: []overloadSender{
				{name: "hot", rate: 700, hotShare: 1, noRetries: true},
				quietBatches(80),
			}},
			atLeast{ofStored: 100, "hot": 38, "quiet": 90},
		},
		{
			"FIFO batches at the write speed",
			overload{speed: true, timeout: 4 * time.Second, partitions: 2, seconds: 12, senders: []overloadSender{
				{name: "load", rate: 110, noRetries: true},
			}},
			atLeast{ofCapacity: 90, ofStored: 95},
		},
		{
			"standard batches at the write speed",
			overload{speed: true, standard: true, timeout: 4 * time.Second, partitions: 2, seconds: 12, senders: []overloadSender{
				{name: "load", rate: 110, noRetries: true},
			}},
			atLeast{ofCapacity: 90, ofResponses: 95},
		},
	})
}

// Most rows lower the limits, which keeps them cheap. The seed does not fix the order of simultaneous events, so the
// bounds leave a margin below the usual figures, which -v prints.
func TestOverloadMatrix(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	checkOverloads(t, []overloadRow{
		// At the message rate.
		{
			"01 even load",
			overload{rate: 100, partitions: 4, seconds: 25, senders: []overloadSender{
				{name: "load", rate: 800},
				quietSingles(),
			}},
			atLeast{ofCapacity: 92, ofStored: 100, "singles": 60},
		},
		{
			"02 even load on shards",
			overload{rate: 100, partitions: 4, shards: 4, seconds: 25, senders: []overloadSender{
				{name: "load", rate: 800},
				quietSingles(),
			}},
			atLeast{ofCapacity: 90, ofStored: 95, "singles": 25},
		},
		{
			"03 batches of a hot group",
			overload{rate: 500, partitions: 8, seconds: 20, senders: []overloadSender{
				{name: "hot", rate: 1000, hotShare: 1},
				quietBatches(100),
				{name: "sequential"},
			}},
			atLeast{ofStored: 100, "hot": 42, "quiet": 95, "sequential": 35},
		},
		{
			"04 single sends of a hot group",
			overload{rate: 80, partitions: 8, seconds: 20, senders: []overloadSender{
				{name: "hot", rate: 160, hotShare: 1, single: true},
				quietBatches(60),
			}},
			atLeast{ofStored: 100, "hot": 40, "quiet": 95},
		},
		{
			"05 six hot groups",
			overload{rate: 500, partitions: 1, seconds: 20, senders: []overloadSender{
				{name: "hot", rate: 1000, hotShare: 1, hotGroups: 6},
				quietBatches(40),
				quietSingles(),
			}},
			atLeast{ofCapacity: 95, ofStored: 100, "quiet": 45, "singles": 45},
		},
		{
			"06 hot group in mixed batches",
			overload{rate: 200, partitions: 8, seconds: 20, senders: []overloadSender{
				{name: "load", rate: 1200, hotShare: 0.3},
				quietBatches(60),
			}},
			atLeast{ofStored: 100, "load": 37, "quiet": 95},
		},
		{
			"07 hot group on shards",
			overload{rate: 200, partitions: 8, shards: 4, seconds: 20, senders: []overloadSender{
				{name: "hot", rate: 400, hotShare: 1},
				quietBatches(60),
				{name: "sequential"},
			}},
			atLeast{"hot": 42, "quiet": 95, "sequential": 40},
		},
		{
			"08 shards full of single sends",
			overload{rate: 25, partitions: 4, shards: 4, seconds: 30, senders: []overloadSender{
				{name: "load", rate: 150, single: true, noRetries: true},
				quietBatches(20),
			}},
			atLeast{ofCapacity: 92, ofStored: 95, "quiet": 25},
		},
		{
			"09 job",
			overload{partitions: 1, senders: []overloadSender{
				{name: "job", job: 600, connections: 100, groups: 20},
			}},
			atLeast{ofStored: 100, "job": 33},
		},
		{
			"10 job with one group",
			overload{partitions: 1, senders: []overloadSender{
				{name: "job", job: 600, connections: 50, hotShare: 1},
			}},
			atLeast{ofStored: 100, "job": 30},
		},
		{
			"11 growth",
			overload{rate: 40, seconds: 45, senders: []overloadSender{
				{name: "load", rate: 120},
			}},
			atLeast{ofStored: 100, activePartitions: 4},
		},
		{
			"12 growth under a job",
			overload{rate: 40, wait: 1250 * time.Millisecond, seconds: 30, senders: []overloadSender{
				{name: "job", job: 200, connections: 3},
			}},
			atLeast{"job": 100, activePartitions: 2},
		},

		// At the write speed.
		{
			"13 even load",
			overload{speed: true, partitions: 4, seconds: 70, senders: []overloadSender{
				{name: "load", rate: 220},
				quietSingles(),
			}},
			atLeast{ofCapacity: 90, ofStored: 97, "singles": 65},
		},
		{
			"14 even load on shards",
			overload{speed: true, partitions: 4, shards: 4, seconds: 70, senders: []overloadSender{
				{name: "load", rate: 220},
				quietSingles(),
			}},
			atLeast{ofCapacity: 27, ofStored: 38, "singles": 35},
		},
		{
			"15 batches of a hot group",
			overload{speed: true, partitions: 4, seconds: 70, senders: []overloadSender{
				{name: "hot", rate: 60, hotShare: 1},
				quietBatches(20),
				{name: "sequential"},
			}},
			atLeast{ofStored: 97, "hot": 32, "quiet": 95},
		},
		{
			"16 even standard load",
			overload{speed: true, standard: true, partitions: 4, seconds: 70, senders: []overloadSender{
				{name: "load", rate: 220},
			}},
			atLeast{ofCapacity: 92, ofResponses: 97},
		},
		{
			"17 standard single sends of a hot group",
			overload{speed: true, standard: true, partitions: 4, seconds: 60, senders: []overloadSender{
				{name: "hot", rate: 56, hotShare: 1, single: true},
				quietBatches(20),
				{name: "sequential"},
			}},
			atLeast{ofResponses: 98, "hot": 35, "quiet": 95},
		},
		{
			"18 hot group in mixed standard batches",
			overload{speed: true, standard: true, partitions: 8, seconds: 70, senders: []overloadSender{
				{name: "load", rate: 140, hotShare: 0.3},
				quietBatches(20),
			}},
			atLeast{ofResponses: 97, "load": 45, "quiet": 92},
		},
		{
			"19 standard job",
			overload{speed: true, standard: true, partitions: 2, senders: []overloadSender{
				{name: "job", job: 120, connections: 50},
			}},
			atLeast{ofResponses: 88, "job": 35},
		},
		{
			"20 job with one group",
			overload{speed: true, partitions: 1, senders: []overloadSender{
				{name: "job", job: 100, connections: 13, hotShare: 1},
			}},
			atLeast{ofCapacity: 95, "job": 100},
		},
		{
			"21 standard queue full of single sends",
			overload{speed: true, standard: true, partitions: 2, seconds: 180, senders: []overloadSender{
				{name: "load", rate: 80, ungrouped: true, single: true, noRetries: true},
				quietBatches(15),
			}},
			atLeast{ofCapacity: 95, ofResponses: 97, "quiet": 25},
		},
		{
			"22 shards full of single sends",
			overload{speed: true, partitions: 2, shards: 2, seconds: 180, senders: []overloadSender{
				{name: "load", rate: 80, single: true, noRetries: true},
				quietBatches(15),
			}},
			atLeast{ofCapacity: 88, ofStored: 92, "quiet": 25},
		},
		{
			"23 job on shards",
			overload{speed: true, partitions: 4, shards: 4, senders: []overloadSender{
				{name: "job", job: 250, connections: 50},
			}},
			atLeast{ofCapacity: 92, "job": 95},
		},
		{
			"24 shards full of batches with one group each",
			overload{speed: true, partitions: 4, shards: 4, seconds: 60, senders: []overloadSender{
				{name: "load", rate: 180, hotShare: 1, hotGroups: 5000},
				quietBatches(15),
			}},
			atLeast{ofCapacity: 90, ofStored: 94, "quiet": 45},
		},
		{
			"25 standard queue full of batches with one group each",
			overload{speed: true, standard: true, partitions: 4, seconds: 60, senders: []overloadSender{
				{name: "load", rate: 180, hotShare: 1, hotGroups: 5000},
				quietBatches(15),
			}},
			atLeast{ofCapacity: 95, ofResponses: 97, "quiet": 45},
		},
		{
			"26 three hot standard groups",
			overload{speed: true, standard: true, partitions: 1, seconds: 60, senders: []overloadSender{
				{name: "hot", rate: 50, hotShare: 1, hotGroups: 3},
				quietSingles(),
			}},
			atLeast{ofCapacity: 95, "singles": 88},
		},
		{
			"27 growth",
			overload{speed: true, seconds: 90, senders: []overloadSender{
				{name: "load", rate: 220},
			}},
			atLeast{ofCapacity: 350, ofStored: 95, activePartitions: 6},
		},

		// At other limits.
		{
			"28 both limits",
			overload{rate: 36, speed: true, wait: 1250 * time.Millisecond, partitions: 4, seconds: 70, senders: []overloadSender{
				{name: "load", rate: 220},
				quietSingles(),
			}},
			atLeast{ofCapacity: 90, ofStored: 97, "singles": 65},
		},
		{
			"29 MaxQueuedBytes",
			overload{speed: true, queuedBytes: 5 * overloadSpeed, partitions: 4, seconds: 50, senders: []overloadSender{
				{name: "load", rate: 220},
				quietSingles(),
			}},
			atLeast{ofCapacity: 90, ofStored: 97, "singles": 60},
		},
		{
			"30 hot group at MaxQueuedBytes",
			overload{speed: true, standard: true, queuedBytes: 5 * overloadSpeed, partitions: 4, seconds: 50, senders: []overloadSender{
				{name: "hot", rate: 60, hotShare: 1},
				quietBatches(20),
			}},
			atLeast{ofResponses: 98, "hot": 32, "quiet": 95},
		},

		// The two remedies for rows 09 and 10 that the manual gives.
		{
			"31 job with a longer wait",
			overload{wait: 1250 * time.Millisecond, partitions: 1, senders: []overloadSender{
				{name: "job", job: 600, connections: 100, groups: 20},
			}},
			atLeast{ofCapacity: 98, "job": 100},
		},
		{
			"32 job with fewer connections",
			overload{partitions: 1, senders: []overloadSender{
				{name: "job", job: 400, connections: 15, hotShare: 1},
			}},
			atLeast{ofCapacity: 98, "job": 100},
		},

		// A new queue at its write speed.
		{
			"33 mixed batches on one partition",
			overload{speed: true, standard: true, partitions: 1, seconds: 60, senders: []overloadSender{
				{name: "load", rate: 80, noRetries: true},
				quietSingles(),
			}},
			atLeast{ofCapacity: 95, "singles": 70},
		},

		// A bulk job on a queue that has split once. About a fifth of its messages fit.
		{
			"34 small sends beside large batches",
			overload{speed: true, partitions: 2, seconds: 60, senders: []overloadSender{
				largeBatches(),
				{name: "small", rate: 4, single: true, body: 20, noRetries: true},
			}},
			atLeast{ofStored: 95, "large": 15, "small": 90},
		},
		{
			"35 small standard batches beside large ones",
			overload{speed: true, standard: true, partitions: 2, seconds: 60, senders: []overloadSender{
				largeBatches(),
				{name: "small", rate: 6, entries: 3, body: 20, noRetries: true},
			}},
			atLeast{ofStored: 100, ofResponses: 95, "large": 15, "small": 90},
		},

		// Gateways share the write speed, so the rate that each one measures fluctuates.
		{
			"36 standard batches through three gateways",
			overload{speed: true, standard: true, gateways: 3, partitions: 2, seconds: 180, senders: []overloadSender{
				{name: "first", rate: 40, noRetries: true},
				{name: "second", gateway: 1, rate: 40, noRetries: true},
				{name: "third", gateway: 2, rate: 40, noRetries: true},
			}},
			atLeast{ofCapacity: 90, ofStored: 100, ofResponses: 95},
		},
	})
}
