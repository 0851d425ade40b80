package console

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"slices"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/depth"
	"sqsgate/gateway/operator"
)

const (
	// Message counts are refreshed after rowMaxAge for the queues on screen, and after sweepMaxAge for the others. Counting
	// uses the database's quotas, so each page refresh counts at most sweepPerUpdate off-screen queues, unless the list is
	// sorted by a statistic.
	rowMaxAge      = 2500 * time.Millisecond
	sweepMaxAge    = time.Minute
	sweepPerUpdate = 300
	// countWait is how long the list of queues waits for fresh message counts before it is rendered.
	countWait = 100 * time.Millisecond
)

type queueList struct {
	Search, Sort, Order string
	Columns             []heading
	Rows                []queueRow
	Totals              totals // over all queues, ignoring the search filter
	// Uncounted is how many queues are sorted last because their statistics are not known yet.
	Uncounted int64
	Pager     pager
	Readers   readersOverview
}

// totals is the sum of the statistics of all queues that have been counted.
type totals struct {
	queueStats
	Queues, Uncounted int64
	DeadLetters       int64 // the messages of dead-letter queues, which the other counts leave out
}

func (t *totals) add(f queueStats, isDeadLetter bool) {
	t.Queues++
	if !f.Counted {
		t.Uncounted++
	}
	t.In += f.In
	t.Out += f.Out
	if isDeadLetter {
		t.DeadLetters += f.Visible + f.InFlight + f.Delayed
		return
	}
	t.Visible += f.Visible
	t.InFlight += f.InFlight
	t.Delayed += f.Delayed
}

type queueRow struct {
	*catalog.Queue
	queueStats
	TargetExists    bool     // of DeadLetterQueue
	Scaling         *scaling // nil if unknown
	DeadLetterQueue string
	IsDeadLetter    bool
	Readers         []depth.Reader
	retention       int64 // the reported MessageRetentionPeriod in seconds
}

// RejectsSends reports whether the queue is receive-only.
func (r queueRow) RejectsSends() bool { return receiveOnly(r.Queue) }

// Expiring reports whether the oldest message nears the queue's retention period.
func (r queueRow) Expiring() bool {
	return operator.NearsExpiry(r.PeriodUsed(time.Now(), r.Oldest, r.retention), r.retention)
}

// heading is the heading of a column, which links to the list sorted by it.
type heading struct {
	Key, Title, Link string
	Sorted           string // the value of aria-sort, or ""
}

type column struct {
	key, title string
	value      func(*queueRow) float64
}

// throughputColumn is the only column whose sorting needs DescribeTopic calls.
const throughputColumn = "throughput"

func (c *Console) statsColumns() []column {
	return []column{
		{"visible", "Visible", func(f *queueRow) float64 { return float64(f.Visible) }},
		{"in_flight", "In flight", func(f *queueRow) float64 { return float64(f.InFlight) }},
		{"delayed", "Delayed", func(f *queueRow) float64 { return float64(f.Delayed) }},
		{"oldest", "Oldest", func(f *queueRow) float64 { return f.Oldest }},
		{"in", "In/s", func(f *queueRow) float64 { return f.In }},
		{"out", "Out/s", func(f *queueRow) float64 { return f.Out }},
		{throughputColumn, "Throughput", func(f *queueRow) float64 { return c.pressure(f.Queue) }},
	}
}

func (c *Console) queuesView(ctx context.Context, r *http.Request, p *page) error {
	p.template = "queues"
	p.Title = "Queues"
	p.Section = "queues"
	if err := c.awaitCatalog(ctx); err != nil {
		return err
	}
	query := r.URL.Query()
	list := &queueList{Search: c.nameIn(r, query.Get("q")), Sort: query.Get("sort"), Order: query.Get("order")}
	var all, found []*catalog.Queue
	isTarget := c.opts.Gateway.DeadLetterQueues()
	for q := range c.opts.Gateway.All {
		all = append(all, q)
		if matches(q.Name, list.Search) {
			found = append(found, q)
		}
	}
	list.Readers = c.watchReaders(all)
	found = c.sortQueues(r, list, found)
	found, list.Pager = paginate(r, found)
	c.sampler.refresh(c.sampler.batches, found, rowsPerPage, rowMaxAge, countWait)
	c.sampler.describe(c.sampler.describes, found, scalingMaxAge, countWait)
	for _, q := range found {
		policy, _ := api.ParseRedrive(q.Attributes[api.AttrRedrivePolicy]) // An invalid policy has no target.
		row := queueRow{
			Queue: q, queueStats: c.sampler.stats(keyOfQueue(q)), Scaling: c.scalingOf(q),
			DeadLetterQueue: c.opts.Gateway.NameOfARN(policy.TargetARN), IsDeadLetter: isTarget[q.Name],
			Readers: c.readers.Of(q), retention: c.opts.Catalog.KnownRetention(q),
		}
		if err := c.opts.Catalog.LastError(q.Name); err != nil {
			row.LastError = err.Error()
		}
		row.TargetExists = c.opts.Catalog.Has(row.DeadLetterQueue)
		list.Rows = append(list.Rows, row)
	}
	c.sampler.refresh(c.sampler.sweeps, all, sweepPerUpdate, sweepMaxAge, 0)
	for _, q := range all {
		list.Totals.add(c.sampler.stats(keyOfQueue(q)), isTarget[q.Name])
	}
	p.Data = list
	p.Suggestions = c.suggestions(r, func(*catalog.Queue) bool { return true })
	return nil
}

// sortQueues sorts by the chosen column, and sets the list's headings. The input must be sorted by name. By default,
// names ascend and statistics descend.
func (c *Console) sortQueues(r *http.Request, list *queueList, queues []*catalog.Queue) []*catalog.Queue {
	columns := append([]column{{key: "name", title: "Name"}}, c.statsColumns()...)
	chosen := slices.IndexFunc(columns, func(col column) bool { return col.key == list.Sort })
	by := columns[max(0, chosen)]
	descending := list.Order == "desc" || by.value != nil && list.Order != "asc"

	for _, col := range columns {
		h := heading{Key: col.key, Title: col.title}
		order := ""
		switch {
		case col.key != by.key:
		case descending:
			h.Sorted, order = "descending", "asc"
		default:
			h.Sorted, order = "ascending", "desc"
		}
		h.Link = with(r.URL, "sort", col.key, "order", order, "page", "")
		list.Columns = append(list.Columns, h)
	}

	if by.value == nil {
		if descending {
			slices.Reverse(queues)
		}
		return queues
	}

	c.sampler.refresh(c.sampler.sweeps, queues, len(queues), sweepMaxAge, countWait/2)
	if by.key == throughputColumn {
		c.sampler.describe(c.sampler.describeSweeps, c.sampler.busy(queues), sweepMaxAge, countWait/2)
	}

	type ranked struct {
		q    *catalog.Queue
		rank float64
	}
	rows := make([]ranked, len(queues))
	for i, q := range queues {
		f := queueRow{Queue: q, queueStats: c.sampler.stats(keyOfQueue(q))}
		rows[i] = ranked{q, by.value(&f)}
		switch {
		case !f.Counted:
			rows[i].rank = math.Inf(1)
			list.Uncounted++
		case descending:
			rows[i].rank *= -1
		}
	}

	slices.SortFunc(rows, func(a, b ranked) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.q.Name, b.q.Name)) })
	sorted := make([]*catalog.Queue, len(rows)) // A new slice, because a background count still reads queues.
	for i, row := range rows {
		sorted[i] = row.q
	}
	return sorted
}
