package series

import "time"

// point is the internal form of an interval, which can still be merged with the next.
type point struct {
	from, to          time.Duration
	calls             []callPoint
	errors            map[string]int64
	inFlight, backlog int64
	used              [2]use // client, server
	shares            []Share
}

type callPoint struct {
	calls, messages int64
	latency         latencies
}

// use is a process's resource usage over the time for which it is known.
type use struct {
	cpu      time.Duration
	resident int64
	known    bool
}

// usedSince returns the usage between two samples of a process. If the process exited or restarted,
// its CPU time is unknown rather than negative.
func usedSince(before, now Process) use {
	if !before.Known || !now.Known || now.CPU < before.CPU {
		return use{}
	}
	return use{cpu: now.CPU - before.CPU, resident: now.Resident, known: true}
}

// plus merges a point with the one that follows it.
func (p point) plus(next point) point {
	p.to = next.to
	calls := make([]callPoint, len(p.calls))
	for i := range calls {
		a, b := p.calls[i], next.calls[i]
		calls[i] = callPoint{calls: a.calls + b.calls, messages: a.messages + b.messages, latency: a.latency.plus(b.latency)}
	}
	p.calls = calls
	for code, n := range next.errors {
		if p.errors == nil {
			p.errors = map[string]int64{}
		}
		Count(p.errors, code, n)
	}
	p.inFlight, p.backlog = next.inFlight, next.backlog
	for i, b := range next.used {
		a := p.used[i]
		p.used[i] = use{cpu: a.cpu + b.cpu, resident: b.resident, known: a.known && b.known}
	}
	p.shares = joinShares(p.shares, next.shares)
	return p
}

// joinShares merges two lists that are sorted by ID. A partition missing from the later list was
// inactive and had no writes.
func joinShares(a, b []Share) []Share {
	out := make([]Share, 0, max(len(a), len(b)))
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || (len(a) > 0 && a[0].ID < b[0].ID):
			ended := a[0]
			ended.Active = false
			out = append(out, ended)
			a = a[1:]
		case len(a) == 0 || b[0].ID < a[0].ID:
			out = append(out, b[0])
			b = b[1:]
		default:
			both := b[0]
			both.Written += a[0].Written
			out = append(out, both)
			a, b = a[1:], b[1:]
		}
	}
	return out
}

func (p point) show(names []string) Point {
	out := Point{
		From: p.from.Seconds(), To: p.to.Seconds(), Errors: p.errors,
		InFlight: p.inFlight, Backlog: p.backlog,
		Client: p.used[0].show(p.to - p.from), Server: p.used[1].show(p.to - p.from),
		Partitions: p.shares,
	}
	for i, c := range p.calls {
		if c.calls == 0 {
			continue
		}
		if out.Calls == nil {
			out.Calls = map[string]Call{}
		}
		out.Calls[names[i]] = Call{
			Calls: c.calls, Messages: c.messages,
			P50MS: c.latency.quantile(.5), P99MS: c.latency.quantile(.99),
			P999MS: c.latency.quantile(.999), MaxMS: c.latency.quantile(1),
		}
	}
	return out
}

func (u use) show(in time.Duration) *Use {
	if !u.known || in <= 0 {
		return nil
	}
	return &Use{Cores: u.cpu.Seconds() / in.Seconds(), Resident: u.resident}
}
