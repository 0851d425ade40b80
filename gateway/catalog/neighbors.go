package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/time/rate"

	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/ydb"
)

// Two sqsgate deployments that serve the same YDB consumer do not see each other's receives and deletes, so each
// delivers messages that the other has in flight or deleted. YDB keeps no custom attributes of topics or consumers that
// could name an owner. A gateway therefore reads the other catalogs of the database before it records its settings, and
// again afterwards (neighbors_older.go). See docs/adr/0034-record-a-deployments-settings-in-the-catalog.md.
const (
	// maxSearched bounds the directories that a search of the database lists.
	maxSearched = 2000
	// If two deployments are created within startedTogether of each other, the later one waits up to neighborWait for
	// the earlier one to record its settings.
	startedTogether = time.Minute
	neighborWait    = 3 * time.Second
)

// neighbor is the catalog log of another deployment in the database.
type neighbor struct {
	log string
	// lead is how long before this gateway's log it was created. isOlder breaks a tie by the paths.
	lead    time.Duration
	isOlder bool
}

// checkNeighbors returns a *SettingsError if a deployment with another state root already serves this gateway's queues.
func (c *Catalog) checkNeighbors(ctx context.Context) error {
	neighbors, err := c.findNeighbors(ctx)
	if err != nil {
		return err
	}
	for _, n := range neighbors {
		// A deployment that was created just before this one may not have recorded its settings yet. Only the later of
		// the two waits for the other.
		var wait time.Duration
		if n.isOlder && n.lead < startedTogether {
			wait = neighborWait
		}
		if _, err := c.checkNeighbor(ctx, n.log, wait, c.checkOverlap); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// findNeighbors returns the other catalog logs of the database. It returns a *SettingsError if the server is embedded
// in a gateway that serves this gateway's queues.
func (c *Catalog) findNeighbors(ctx context.Context) ([]neighbor, error) {
	topics, embedded, err := c.search(ctx)
	if err != nil {
		return nil, err
	}
	if embedded != nil && c.overlapsSettings(*embedded) {
		return nil, c.servedError(*embedded, "it belongs to the gateway that runs this Topic API server; "+
			"send requests to that gateway, or use another --consumer or --queue-root")
	}
	topics = slices.DeleteFunc(topics, func(topic string) bool {
		return path.Base(topic) != logTopic || topic == c.log || path.Dir(topic) == c.names.database
	})
	if len(topics) == 0 {
		return nil, nil
	}

	own, err := c.describeWithin(ctx, c.log)
	if err != nil {
		return nil, err
	}
	var neighbors []neighbor
	for _, topic := range topics {
		describing, cancel := context.WithTimeout(ctx, checkTimeout)
		d, err := c.server.DescribePartitions(describing, ydb.DescribeRequest{Path: topic})
		cancel()
		if err != nil {
			c.warnOfUnreadable(ctx, topic, err)
			continue
		}
		if ydb.ConsumerOf(d.Topic, logConsumer) == nil || len(d.Partitions) != 1 {
			continue
		}
		lead := createdAt(own).Sub(createdAt(d.Topic))
		neighbors = append(neighbors, neighbor{log: topic, lead: lead, isOlder: lead > 0 || lead == 0 && topic < c.log})
	}
	return neighbors, nil
}

// warnOfUnreadable only logs the error, because another team's state must not keep this deployment from starting.
func (c *Catalog) warnOfUnreadable(ctx context.Context, log string, err error) {
	if ctx.Err() == nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot check whether another state root serves the same queues",
			slog.String("topic", log), slog.Any("error", err))
	}
}

// checkNeighbor reads another catalog log, and returns the result of check for it. If that log has no records, it waits
// up to the given time for one, and reports whether there is still none.
func (c *Catalog) checkNeighbor(ctx context.Context, log string, wait time.Duration, check func(context.Context, *Catalog) error) (isEmpty bool, _ error) {
	// A second, read-only Catalog reads the other log to its end.
	other, err := New(Options{
		Topics: c.opts.Topics, Scheme: c.opts.Scheme, Database: c.opts.Database,
		QueueRoot: c.opts.QueueRoot, Consumer: c.opts.Consumer, StateRoot: c.names.relative(path.Dir(log)),
	})
	if err != nil {
		c.warnOfUnreadable(ctx, log, err)
		return false, nil
	}
	other.readOnly = true

	reading, cancel := context.WithTimeout(ctx, checkTimeout+wait)
	var tail sync.WaitGroup
	// The deferred calls run in reverse order, so the catalog log reader is cancelled before it is awaited.
	defer tail.Wait()
	defer cancel()
	tail.Go(func() { other.tail(reading) })
	select {
	case <-other.admission.logRead:
	case <-reading.Done():
		c.warnOfUnreadable(ctx, log, other.Ready())
		return false, nil
	}

	timeout := time.After(wait)
	for other.at() == 0 {
		select {
		case <-other.admission.changed:
		case <-timeout:
			return true, nil
		case <-reading.Done():
			return true, nil
		}
	}
	return false, check(reading, other)
}

// checkOverlap returns a *SettingsError if the other catalog serves this gateway's queues.
func (c *Catalog) checkOverlap(ctx context.Context, other *Catalog) error {
	if !c.overlaps(ctx, other) {
		return nil
	}
	if _, queues := c.boundQueues(); len(queues) > 0 && other.recorded() == nil {
		// Both catalogs are from a release that recorded no settings, and either may be abandoned, so only warn.
		c.logger.LogAttrs(ctx, slog.LevelWarn, "another state root has the same queues; no gateway may use it",
			slog.String("state_root", other.names.state))
		return nil
	}
	return c.servedByError(other)
}

func (c *Catalog) servedByError(other *Catalog) error {
	return c.servedError(other.names, "use that state root, or another --consumer or --queue-root; if it is no longer in use, drop the topic "+other.log)
}

// servedError returns the error for another state root that serves this gateway's queues.
func (c *Catalog) servedError(other names, remedy string) error {
	return &SettingsError{Setting: "state-root", Value: c.opts.StateRoot, Err: fmt.Errorf(
		"the consumer %s of topics in %s is already served from the state root %q, and two state roots would deliver each other's messages again; %s",
		c.names.consumer, c.names.root, other.relative(other.state), remedy)}
}

// embeddedOwner inspects err, the error from listing dir. A topic server that is embedded in another gateway denies
// access to that gateway's state root, and names the gateway's settings in the error. embeddedOwner returns those
// settings, or nil for any other error.
func (c *Catalog) embeddedOwner(dir string, err error) *names {
	denial, ok := errors.AsType[*ydb.Error](err)
	if !ok {
		return nil
	}
	_, settings, _ := strings.Cut(denial.Issues, "is reserved for the gateway in this process, which serves ")
	d, err := ParseDeployment(settings)
	if err != nil {
		return nil
	}
	owner := c.names.with(d)
	owner.state = dir
	return &owner
}

func createdAt(t *Ydb_Topic.DescribeTopicResult) time.Time {
	return time.UnixMilli(int64(t.GetSelf().GetCreatedAt().GetPlanStep()))
}

// overlaps reports whether the other catalog serves this gateway's default consumer on topics
// under its queue root.
func (c *Catalog) overlaps(ctx context.Context, other *Catalog) bool {
	n, queues := other.boundQueues()
	if other.recorded() == nil {
		return len(queues) > 0 && other.checkStored(ctx) == nil && slices.ContainsFunc(queues, c.wouldServe)
	}
	return c.overlapsSettings(n) || slices.ContainsFunc(queues, c.wouldServe)
}

// overlapsSettings reports whether the other deployment has this gateway's default consumer, and one queue root
// contains the other.
func (c *Catalog) overlapsSettings(other names) bool {
	nested := scheme.Within(other.root, c.names.root) || scheme.Within(c.names.root, other.root)
	return nested && other.consumer == c.names.consumer
}

// wouldServe reports whether this gateway's periodic scan would also make a queue of e, which
// belongs to another catalog.
func (c *Catalog) wouldServe(e entry) bool {
	return e.Consumer == c.names.consumer && scheme.Within(e.Topic, c.names.root)
}

func (c *Catalog) listWithin(ctx context.Context, dir string) ([]*Ydb_Scheme.Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return c.server.List(ctx, dir)
}

// canListDatabase distinguishes an outage from the failure to list one directory, which must not keep the
// gateway from starting.
func (c *Catalog) canListDatabase(ctx context.Context) bool {
	_, err := c.listWithin(ctx, c.names.database)
	return err == nil
}

// search lists the topics of the database, shallow ones first. It skips journals and directories that cannot be listed.
// If the server is embedded in another gateway, embedded holds that gateway's paths and default consumer.
func (c *Catalog) search(ctx context.Context) (topics []string, embedded *names, err error) {
	pace := rate.NewLimiter(listRate, listRate)
	dirs := []string{c.names.database}
	for i := 0; i < len(dirs) && i < maxSearched; i++ {
		if err := pace.Wait(ctx); err != nil {
			return topics, nil, unavailable(err)
		}
		children, err := c.listWithin(ctx, dirs[i])
		if err != nil && !ydb.Denied(err) {
			if i == 0 || !c.canListDatabase(ctx) {
				return topics, nil, err
			}
			c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot search a directory for other state roots", slog.Any("error", err))
		}
		embedded = cmp.Or(embedded, c.embeddedOwner(dirs[i], err))
		stateRoot := slices.ContainsFunc(children, func(e *Ydb_Scheme.Entry) bool { return scheme.IsTopic(e) && e.GetName() == logTopic })
		for _, child := range children {
			p := path.Join(dirs[i], child.GetName())
			switch {
			case hidden(child.GetName()):
			case scheme.IsTopic(child):
				topics = append(topics, p)
			case scheme.IsDirectory(child) && (!stateRoot || child.GetName() != "journal"):
				dirs = append(dirs, p)
			}
		}
	}
	if len(dirs) > maxSearched {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "the database has too many directories to search all of them for other state roots",
			slog.Int("searched", maxSearched))
	}
	return topics, embedded, nil
}
