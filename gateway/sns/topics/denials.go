package topics

import (
	"context"
	"maps"
	"slices"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/clock"
	"sqsgate/internal/sns/entry"
)

// A denial discards the messages that were published during it, and no others. A subscription therefore stores when each
// denial began and ended, so that a restart changes no verdict. The gateway that changes a queue records that
// (denial_changes.go). A denial can also begin or end without such a record: by a restart in another mode, a date condition,
// the creation of a queue, a crash, or a failed write. The gateways then infer the times from the catalog. That
// works only until the queue changes again, so each gateway watches the queues that deny deliveries (tidy.go).

const (
	// attrDenials is the attribute that holds a subscription's denials.
	attrDenials = "YdbDenials"
	// maxPastDenials bounds the past denials of a subscription. The messages of a forgotten one are delivered.
	maxPastDenials = 32
	// checkCovers is how long after a denial was last known to last a change of its queue counts as known too. It is far below
	// fanout.DeniedAge, so a denial that ends that much too late discards no allowed message.
	checkCovers = 5 * time.Second
)

// denials lists the denials of a subscription in the order in which they were recorded.
type denials []fanout.Denial

func denialsOf(attributes map[string]string) denials {
	return decodeList[fanout.Denial](attributes[attrDenials])
}

// present returns the index of the denial of a queue that lasts, or -1.
func (ds denials) present(queue string) int {
	return slices.IndexFunc(ds, func(d fanout.Denial) bool { return d.Queue == queue && d.Lasts() })
}

// begin returns ds with a denial that lasts, in place of any other that lasts for its queue.
func (ds denials) begin(d fanout.Denial) denials { return append(ds.end(d.Queue, time.Time{}), d) }

// end returns ds with the present denial of a queue, if there is one, ended at the given time. A time before its beginning
// removes it.
func (ds denials) end(queue string, at time.Time) denials {
	i := ds.present(queue)
	if i < 0 {
		return ds
	}

	ds = slices.Clone(ds)
	ds[i].Until = max(at.UnixMilli(), ds[i].Since)
	ds = slices.DeleteFunc(ds, func(d fanout.Denial) bool { return d.IsBrief() })
	isPast := func(d fanout.Denial) bool { return !d.Lasts() }
	if oldest := slices.IndexFunc(ds, isPast); oldest >= 0 && len(ds) > maxPastDenials {
		ds = slices.Delete(ds, oldest, oldest+1)
	}
	return ds
}

// knownUntil returns the last time at which a present denial was known to last.
func knownUntil(d *fanout.Denial) time.Time { return time.UnixMilli(max(d.Since, d.Checked)) }

// checked returns ds with the present denial of a queue, if there is one, known to last at the given time. It leaves ds as it
// is if that is nearly known, which spares a write.
func (ds denials) checked(queue string, at time.Time) denials {
	i := ds.present(queue)
	if i < 0 || at.Sub(knownUntil(&ds[i])) < checkCovers/2 {
		return ds
	}

	ds = slices.Clone(ds)
	ds[i].Checked = at.UnixMilli()
	return ds
}

// bounded gives end offsets to the past denials that lack them. The offsets must have been read after those in earlier had ended.
func (ds denials) bounded(earlier denials, ends map[int64]int64) denials {
	for i, d := range ds {
		hadEnded := slices.ContainsFunc(earlier, func(e fanout.Denial) bool { return e.Queue == d.Queue && e.Until == d.Until })
		if !d.Lasts() && d.Ends == nil && hadEnded {
			ds[i].Ends = ends
		}
	}
	return ds
}

// from returns the denials that can apply to the messages from the given offsets on.
func (ds denials) from(first func(partition int64) int64) denials {
	return slices.DeleteFunc(ds, func(d fanout.Denial) bool {
		for partition, end := range d.Ends {
			if end > max(first(partition), d.Starts[partition]) {
				return false
			}
		}
		return d.Ends != nil
	})
}

// destination is the queue or the dead-letter queue of a subscription.
type destination struct {
	subscription string // its name in the catalog
	queue        string // as the subscription names it
}

// verdict says whether the deliveries to a destination are allowed, given the two queues whose policies decide that.
type verdict struct {
	fanout.Access
	destination
	q, onPath *catalog.Queue // as in Access
}

// modified returns when the attributes of either queue last changed, rounded down to a second.
func (v *verdict) modified() time.Time { return time.Unix(max(v.q.Modified, v.onPath.Modified), 0) }

// denialKeeper reads and writes the denials of subscriptions.
type denialKeeper struct {
	s       *Service
	started time.Time // of this gateway, by its own clock
}

// judge returns the verdict for a destination whose queue is q. changed, unless nil, replaces the catalog's entry of that name.
func (k *denialKeeper) judge(to destination, q, changed *catalog.Queue) verdict {
	v := verdict{destination: to, q: q, onPath: new(catalog.Queue)}
	if path := pathOf(q.Name); path != q.Name {
		*v.onPath, _ = k.s.opts.Catalog.Cached(path)
	}
	switch {
	case changed == nil:
	case changed.Name == q.Name:
		v.q = changed
	case changed.Name == v.onPath.Name:
		v.onPath = changed
	}

	o := &k.s.opts
	topic, _ := entry.Split(to.subscription)
	v.Access = o.Access(sns.TopicARN(o.Region, o.Account, topic), v.q, v.onPath)
	return v
}

// judgeCached is judge for the queue in the catalog's memory. It returns false if there is none.
func (k *denialKeeper) judgeCached(to destination, changed *catalog.Queue) (_ verdict, exists bool) {
	q, exists := k.s.opts.Catalog.Cached(to.queue)
	if !exists {
		return verdict{}, false
	}
	return k.judge(to, &q, changed), true
}

// describe gives the target for the queue q its verdict and its denials.
func (k *denialKeeper) describe(target *fanout.Target, to destination, q *catalog.Queue) {
	v := k.judge(to, q, nil)
	target.Access = v.Access
	sub, delivery, _ := k.s.entries.Delivery(to.subscription) // It is read last, so that it is no older than the queues.
	stored := denialsOf(sub.Attributes)
	if delivery.Stage == entry.Cursor && v.Denies() != (stored.present(to.queue) >= 0) {
		k.s.tidier.request(to.subscription)
	}

	for _, d := range k.infer(stored, &v) {
		switch {
		case d.Queue != to.queue:
		case d.Lasts():
			target.Present = d
		default:
			target.Past = append(target.Past, d)
		}
	}
}

// infer adds the beginning or the end of a denial that the verdict shows, but that nobody has recorded. In doubt, a denial
// begins late and ends early, so that no message is lost.
func (k *denialKeeper) infer(ds denials, v *verdict) denials {
	ds = k.endUnwatched(ds, v)
	i := ds.present(v.queue)
	if i < 0 && !v.Denies() {
		return ds
	}

	modified := v.modified()
	since := latest(k.enforcedSince(v.Enforcement), v.Scheduled)
	if !v.Denies() {
		return ds.end(v.queue, latest(since, modified))
	}
	if i >= 0 && !v.Scheduled.After(latest(modified.Add(time.Second), time.UnixMilli(ds[i].Since))) {
		return ds.checked(v.queue, modified) // No date condition has interrupted it.
	}
	ds = ds.begin(fanout.Denial{Queue: v.queue, Since: latest(since, k.unchangedSince(v)).UnixMilli()})
	return ds.checked(v.queue, modified)
}

// endUnwatched ends the present denial of a queue where the knowledge of it ends, if the queue was modified after that and before
// this gateway started. The catalog keeps only the time of the last change, and an earlier one may have lifted the denial.
func (k *denialKeeper) endUnwatched(ds denials, v *verdict) denials {
	i := ds.present(v.queue)
	if i < 0 {
		return ds
	}

	known := knownUntil(&ds[i])
	if v.modified().Sub(known) > checkCovers && v.modified().Before(k.start()) {
		return ds.end(v.queue, known)
	}
	return ds
}

// unchangedSince returns a write time from which messages were certainly not published under other policies or tags.
func (k *denialKeeper) unchangedSince(v *verdict) time.Time {
	if v.TestsTags { // A change of tags has no stored time.
		return k.s.opts.Clock.Latest().Add(time.Millisecond)
	}

	since := time.Unix(v.q.Modified+1, 0)
	if v.q.Modified == v.q.Created { // The messages that were in flight or denied at its creation were owed to no queue.
		since = time.Unix(v.q.Created, 0).Add(-fanout.DeniedAge - clock.Tolerance)
	}
	return latest(since, time.Unix(v.onPath.Modified+1, 0))
}

// enforcedSince returns a write time from which policies have been enforced under this gateway's settings.
func (k *denialKeeper) enforcedSince(settings string) time.Time {
	recorded := k.s.opts.Catalog.Enforcement()
	if since := time.UnixMilli(recorded.Since + 1); recorded.Settings == settings && since.Before(k.start()) {
		return since
	}
	return k.start()
}

// start returns the first write time that follows this gateway's start.
func (k *denialKeeper) start() time.Time {
	return k.s.opts.Clock.Latest().Add(-time.Since(k.started)).Add(time.Millisecond)
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// withNew returns the attributes to set for a subscription that gets new destinations. Those that deny its deliveries are
// owed none of its messages. stored holds its present attributes, and a queue's name may be "".
func (k *denialKeeper) withNew(subscription string, stored, set map[string]string, queues ...string) map[string]string {
	ds := denialsOf(stored)
	for _, queue := range queues {
		v, exists := k.judgeCached(destination{subscription: subscription, queue: queue}, nil)
		if exists && v.Denies() && !k.s.opts.PolicyPending(queue) {
			ds = ds.begin(fanout.Denial{Queue: queue, Since: k.s.opts.Clock.Server().UnixMilli(), Starts: map[int64]int64{}})
		}
	}

	value := encodeList(ds)
	if value == stored[attrDenials] {
		return set
	}
	changed := map[string]string{attrDenials: value}
	maps.Copy(changed, set)
	return changed
}

// edit changes the denials of a subscription. The callback can run more than once.
func (k *denialKeeper) edit(ctx context.Context, sub *catalog.Queue, change func(denials) denials) {
	k.s.editHidden(ctx, sub, func(now *catalog.Queue) map[string]string {
		return map[string]string{attrDenials: encodeList(change(denialsOf(now.Attributes)))}
	})
}
