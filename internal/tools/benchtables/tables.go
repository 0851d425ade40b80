package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sqsgate/cmd/sqsload/report"
)

// table has a label in its first column, and figures in the others.
type table struct {
	header []string
	rows   [][]string
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

func (t *table) markdown() string {
	line := func(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
	var text strings.Builder
	text.WriteString(line(t.header))
	text.WriteString("|---|" + strings.Repeat("---:|", len(t.header)-1) + "\n")
	for _, row := range t.rows {
		text.WriteString(line(row))
	}
	return text.String()
}

// figure rounds to two significant digits, because repeated runs differ by more.
func figure(value float64) string {
	rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.2g", value), 64) // Every formatted number parses.
	if rounded >= 1000 {
		return fmt.Sprintf("%d,%03d", int(rounded)/1000, int(rounded)%1000)
	}
	return fmt.Sprint(rounded)
}

func workload(scenario string) string {
	return map[string]string{
		"send":       "SendMessage",
		"send-batch": "SendMessageBatch",
		"life":       "send, receive and delete",
		"life-batch": "send, receive and delete in batches",
	}[scenario]
}

// tables returns all tables by the names in their marks.
func tables(b *report.Bench) map[string]table {
	return map[string]table{
		"headline": headline(b), "throughput": throughput(b), "single": single(b), "shards": shards(b),
		"wide": wide(b), "sns": fanOut(b), "round-trips": roundTrips(b),
	}
}

func headline(b *report.Bench) table {
	t := table{header: []string{"workload", "messages/s, embedded topic server", "messages/s, `--ydb`"}}
	for _, embedded := range b.Figures {
		if i := slices.IndexFunc(b.YDB, func(f report.Figure) bool { return f.Scenario == embedded.Scenario }); i >= 0 {
			t.add(workload(embedded.Scenario), figure(embedded.Median().Figure()), figure(b.YDB[i].Median().Figure()))
		}
	}
	return t
}

func throughput(b *report.Bench) table {
	t := table{header: []string{"workload", "messages/s", "share of the machine's limit", "p50, ms", "p99, ms", "server µs per call"}}
	add := func(figures []report.Figure, suffix string) {
		for _, f := range figures {
			r := f.Median()
			share := max(callsPerSecond(r)/f.Limits.Echo.PerSecond, r.Figure()/f.Limits.Group.PerSecond)
			call := r.Operation()
			t.add(workload(f.Scenario)+suffix, figure(r.Figure()), figure(share), figure(call.P50MS), figure(call.P99MS), figure(r.Server.CPUMicrosPerCall))
		}
	}
	add(b.Figures, "")
	add(b.YDB, ", `--ydb`")
	return t
}

func callsPerSecond(r *report.Run) float64 { return float64(r.TotalCalls) / r.Seconds }

func single(b *report.Bench) table {
	t := table{header: []string{"workload", "calls/s", "share of the machine's limit"}}
	for _, s := range b.Single {
		label := workload(s.Scenario) + ", `--in-memory`"
		leastSeconds := 1 / s.BareHTTP
		if !s.InMemory {
			label = workload(s.Scenario)
			leastSeconds += 1 / s.Syncs
		}
		calls := callsPerSecond(report.Figure{Runs: s.Runs}.Median())
		t.add(label, figure(calls), figure(calls*leastSeconds))
	}
	return t
}

func shards(b *report.Bench) table {
	t := table{header: []string{"queue", "gateways", "shards", "µs per message, busiest gateway", "all gateways", "gain"}}
	var alone float64
	for _, s := range b.Sharded {
		if s.Gateways == 1 {
			alone = s.Busiest()
		}
		kind := "standard"
		if s.FIFO {
			kind = "FIFO"
		}
		var total float64
		for _, micros := range s.Micros {
			total += micros
		}
		t.add(kind, strconv.Itoa(s.Gateways), strconv.Itoa(s.Shards), figure(s.Busiest()), figure(total), figure(alone/s.Busiest()))
	}
	return t
}

func wide(b *report.Bench) table {
	t := table{header: []string{"row", "messages/s", "gateway µs per message", "write requests per message"}}
	for _, w := range b.Wide {
		var rates, micros, writes []string
		for _, c := range w.Costs {
			rates = append(rates, figure(c.Run.Figure()))
			micros = append(micros, figure(c.GatewayMicros))
			writes = append(writes, figure(c.Writes))
		}
		t.add("`"+w.Name()+"`", strings.Join(rates, " / "), strings.Join(micros, " / "), strings.Join(writes, " / "))
	}
	return t
}

func fanOut(b *report.Bench) table {
	t := table{header: []string{"action", "queues", "server CPU time relative to SendMessage", "round trips until received"}}
	for _, f := range b.FanOut {
		trips := ""
		if f.Queues > 0 {
			trips = figure(f.RoundTrips)
		}
		t.add(f.Action, strconv.Itoa(f.Queues), figure(f.ServerMicros/b.FanOut[0].ServerMicros), trips)
	}
	return t
}

func roundTrips(b *report.Bench) table {
	t := table{header: []string{"operation", "round trips"}}
	for _, r := range b.RoundTrips {
		t.add(r.Operation, figure(r.Measured))
	}
	return t
}
