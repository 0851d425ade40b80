package page

import (
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

// sample is a run of half a minute with two splits and some throttling; speed
// multiplies its rate.
func sample(speed int) *report.Run {
	start := time.Unix(1000, 0)
	rec := series.New(series.Options{Start: start, Calls: []string{"send", "receive", "delete", "life"}})
	rec.Begin(series.Process{Known: true}, series.Process{Known: true})
	rec.Phase("warm-up", start)
	rec.Phase("measured", start.Add(2*time.Second))
	partitions := []series.Partition{{ID: 0, Active: true, Committed: series.Unknown}}
	rec.Observe(start, partitions)
	for s := 1; s <= 30; s++ {
		switch s {
		case 10:
			partitions[0].Active = false
			partitions = append(partitions, series.Partition{ID: 1, To: "80", Parents: []int64{0}, Active: true}, series.Partition{ID: 2, From: "80", Parents: []int64{0}, Active: true})
		case 20:
			partitions[1].Active = false
			partitions = append(partitions, series.Partition{ID: 3, To: "4000", Parents: []int64{1}, Active: true}, series.Partition{ID: 4, From: "4000", To: "80", Parents: []int64{1}, Active: true})
		}
		for i := range partitions {
			if partitions[i].Active {
				partitions[i].End += int64(400 + s)
			}
		}
		now := start.Add(time.Duration(s) * time.Second)
		rec.Observe(now, append([]series.Partition{}, partitions...))
		for i := range (100 + s%7) * speed {
			for call := range 4 {
				rec.Done(i, call, time.Duration(i+10*call+s%5+1)*time.Millisecond/10, 1, true)
			}
		}
		rec.Failed(0, 0, "RequestThrottled")
		used := time.Duration(s) * 300 * time.Millisecond
		rec.Cut(now, series.Gauges{InFlight: int64(s), Backlog: int64(5 * s), Client: series.Process{CPU: used, Resident: 1 << 25, Known: true}, Server: series.Process{CPU: 2 * used, Resident: 1 << 28, Known: true}})
	}
	call := report.Call{Calls: 100, Messages: 1000, MessagesPerSecond: 50, P50MS: 1}
	for q, ms := 0.0, .5; q < 99.9; q += (100 - q) / 2 {
		call.Distribution = append(call.Distribution, report.Quantile{Percent: q, MS: ms})
		ms *= 1.5
	}
	return &report.Run{
		Kind: report.Kind, Version: report.Version, Scenario: "life-batch", Queue: "q", Connections: 64, BodyBytes: 1024, Checked: true,
		Seconds: 28, Calls: map[string]report.Call{"send": call, "receive": call, "delete": call, "life": call},
		Errors: map[string]int64{"send: RequestThrottled": 30},
		Ledger: ledger.Result{Sent: 3000, Received: 3000, Deleted: 3000}, Series: rec.Series(),
	}
}
