package admission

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

	"sqsgate/gateway/catalog/internal/replica"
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
	// searchRate bounds the directories that it lists per second.
	searchRate = 500
	// If two deployments are created within startedTogether of each other, the later one waits up to neighborWait for
	// the earlier one to record its settings.
	startedTogether = time.Minute
	neighborWait    = 3 * time.Second
	// droppedInterval is how often a gateway that cannot read another catalog log checks whether it still exists.
	droppedInterval = 500 * time.Millisecond
)

// neighbor is the catalog log of another deployment in the database.
type neighbor struct {
	log string
	// lead is how long before this gateway's log it was created. isOlder breaks a tie by the paths.
	lead    time.Duration
	isOlder bool
}

// checkNeighbors returns a *SettingsError if a deployment with another state root already serves this gateway's queues.
func (g *Gate) checkNeighbors(ctx context.Context) error {
	neighbors, err := g.findNeighbors(ctx)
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
		if _, err := g.checkNeighbor(ctx, n.log, wait, g.checkOverlap); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// findNeighbors returns the other catalog logs of the database. It returns a *SettingsError if the server is embedded
// in a gateway that serves this gateway's queues.
func (g *Gate) findNeighbors(ctx context.Context) ([]neighbor, error) {
	topics, embedded, err := g.search(ctx)
	if err != nil {
		return nil, err
	}
	if embedded != nil && g.overlapsSettings(*embedded) {
		return nil, g.servedError(*embedded, "it belongs to the gateway that runs this Topic API server; "+
			"send requests to that gateway, or use another --consumer or --queue-root")
	}
	topics = slices.DeleteFunc(topics, func(topic string) bool {
		return path.Base(topic) != replica.TopicName || topic == g.log.Topic() || path.Dir(topic) == g.names.Database
	})
	if len(topics) == 0 {
		return nil, nil
	}

	own, err := g.describeWithin(ctx, g.log.Topic())
	if err != nil {
		return nil, err
	}
	var neighbors []neighbor
	for _, topic := range topics {
		describing, cancel := context.WithTimeout(ctx, checkTimeout)
		d, err := g.server.DescribePartitions(describing, ydb.DescribeRequest{Path: topic})
		cancel()
		if err != nil {
			g.warnOfUnreadable(ctx, topic, err)
			continue
		}
		if ydb.ConsumerOf(d.Topic, replica.ConsumerName) == nil || len(d.Partitions) != 1 {
			continue
		}
		lead := createdAt(own).Sub(createdAt(d.Topic))
		neighbors = append(neighbors, neighbor{log: topic, lead: lead, isOlder: lead > 0 || lead == 0 && topic < g.log.Topic()})
	}
	return neighbors, nil
}

// warnOfUnreadable only logs the error, because another team's state must not keep this deployment from starting.
func (g *Gate) warnOfUnreadable(ctx context.Context, log string, err error) {
	if ctx.Err() == nil {
		g.logger.LogAttrs(ctx, slog.LevelWarn, "cannot check whether another state root serves the same queues",
			slog.String("topic", log), slog.Any("error", err))
	}
}

// checkNeighbor reads another catalog log, and returns the result of check for it. If that log has no records, it waits
// up to the given time for one, and reports whether there is still none.
func (g *Gate) checkNeighbor(ctx context.Context, log string, wait time.Duration, check func(context.Context, *Gate) error) (isEmpty bool, _ error) {
	other, err := g.openNeighbor(log)
	if err != nil {
		g.warnOfUnreadable(ctx, log, err)
		return false, nil
	}

	reading, cancel := context.WithTimeout(ctx, checkTimeout+wait)
	var tail sync.WaitGroup
	// The deferred calls run in reverse order, so the catalog log reader is cancelled before it is awaited.
	defer tail.Wait()
	defer cancel()
	tail.Go(func() { other.log.Follow(reading) })
	if !g.awaitNeighbor(reading, other) {
		g.warnOfUnreadable(ctx, log, other.log.Ready())
		return false, nil
	}

	timeout := time.After(wait)
	for other.log.Position() == 0 {
		select {
		case <-other.log.SettingsChanged():
		case <-timeout:
			return true, nil
		case <-reading.Done():
			return true, nil
		}
	}
	return false, check(reading, other)
}

// awaitNeighbor reports whether another catalog log could be read before ctx ended. It does not wait for a log that has
// been dropped since the search, which would delay this gateway's start.
func (g *Gate) awaitNeighbor(ctx context.Context, other *Gate) bool {
	for {
		select {
		case <-other.log.ReadOnce():
			return true
		case <-ctx.Done():
			return false
		case <-time.After(droppedInterval):
		}

		// The reader's "not found" may be a failed lookup, so only the directory can tell.
		if listed, err := g.server.ListedAs(ctx, other.log.Topic(), scheme.IsTopic); err == nil && !listed {
			return false
		}
	}
}

// openNeighbor returns a Gate on a read-only replica of another catalog log. The caller must follow that log.
func (g *Gate) openNeighbor(log string) (*Gate, error) {
	names, err := replica.NewNames(g.names.Database, g.names.Deployment().QueueRoot, g.names.Relative(path.Dir(log)), g.names.Consumer)
	if err != nil {
		return nil, err
	}
	silent := slog.New(slog.DiscardHandler)
	other := replica.New(replica.Options{Topics: g.opts.Topics, Server: g.server, Names: names, ReadOnly: true, Logger: silent})
	return New(Options{Log: other, Server: g.server, Names: names, Logger: silent}), nil
}

// checkOverlap returns a *SettingsError if the other catalog serves this gateway's queues.
func (g *Gate) checkOverlap(ctx context.Context, other *Gate) error {
	if !g.overlaps(ctx, other) {
		return nil
	}
	if _, queues := g.log.BoundQueues(); len(queues) > 0 && other.log.Settings() == nil {
		// Both catalogs are from a release that recorded no settings, and either may be abandoned, so only warn.
		g.logger.LogAttrs(ctx, slog.LevelWarn, "another state root has the same queues; no gateway may use it",
			slog.String("state_root", other.names.State))
		return nil
	}
	return g.servedByError(other)
}

func (g *Gate) servedByError(other *Gate) error {
	return g.servedError(other.names, "use that state root, or another --consumer or --queue-root; if it is no longer in use, drop the topic "+other.log.Topic())
}

// servedError returns the error for another state root that serves this gateway's queues.
func (g *Gate) servedError(other replica.Names, remedy string) error {
	return &SettingsError{Setting: "state-root", Value: g.opts.StateRoot, Err: fmt.Errorf(
		"the consumer %s of topics in %s is already served from the state root %q, and two state roots would deliver each other's messages again; %s",
		g.names.Consumer, g.names.Root, other.Relative(other.State), remedy)}
}

// embeddedOwner inspects err, the error from listing dir. A topic server that is embedded in another gateway denies
// access to that gateway's state root, and names the gateway's settings in the error. embeddedOwner returns those
// settings, or nil for any other error.
func (g *Gate) embeddedOwner(dir string, err error) *replica.Names {
	denial, ok := errors.AsType[*ydb.Error](err)
	if !ok {
		return nil
	}
	_, settings, _ := strings.Cut(denial.Issues, "is reserved for the gateway in this process, which serves ")
	d, err := replica.ParseDeployment(settings)
	if err != nil {
		return nil
	}
	owner := g.names.With(d)
	owner.State = dir
	return &owner
}

func createdAt(t *Ydb_Topic.DescribeTopicResult) time.Time {
	return time.UnixMilli(int64(t.GetSelf().GetCreatedAt().GetPlanStep()))
}

// overlaps reports whether the other catalog serves this gateway's default consumer on topics
// under its queue root.
func (g *Gate) overlaps(ctx context.Context, other *Gate) bool {
	n, queues := other.log.BoundQueues()
	if other.log.Settings() == nil {
		return len(queues) > 0 && other.checkStored(ctx) == nil && slices.ContainsFunc(queues, g.wouldServe)
	}
	return g.overlapsSettings(n) || slices.ContainsFunc(queues, g.wouldServe)
}

// overlapsSettings reports whether the other deployment has this gateway's default consumer, and one queue root
// contains the other.
func (g *Gate) overlapsSettings(other replica.Names) bool {
	nested := scheme.Within(other.Root, g.names.Root) || scheme.Within(g.names.Root, other.Root)
	return nested && other.Consumer == g.names.Consumer
}

// wouldServe reports whether this gateway's periodic scan would also make a queue of e, which
// belongs to another catalog.
func (g *Gate) wouldServe(e replica.Entry) bool {
	return e.Consumer == g.names.Consumer && scheme.Within(e.Topic, g.names.Root)
}

func (g *Gate) listWithin(ctx context.Context, dir string) ([]*Ydb_Scheme.Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return g.server.List(ctx, dir)
}

// canListDatabase distinguishes an outage from the failure to list one directory, which must not keep the
// gateway from starting.
func (g *Gate) canListDatabase(ctx context.Context) bool {
	_, err := g.listWithin(ctx, g.names.Database)
	return err == nil
}

// search lists the topics of the database, shallow ones first. It skips journals and directories that cannot be listed.
// If the server is embedded in another gateway, embedded holds that gateway's paths and default consumer.
func (g *Gate) search(ctx context.Context) (topics []string, embedded *replica.Names, err error) {
	pace := rate.NewLimiter(searchRate, searchRate)
	dirs := []string{g.names.Database}
	for i := 0; i < len(dirs) && i < maxSearched; i++ {
		if err := pace.Wait(ctx); err != nil {
			return topics, nil, scheme.Unavailable(err)
		}
		children, err := g.listWithin(ctx, dirs[i])
		if err != nil && !ydb.Denied(err) {
			if i == 0 || !g.canListDatabase(ctx) {
				return topics, nil, err
			}
			g.logger.LogAttrs(ctx, slog.LevelWarn, "cannot search a directory for other state roots", slog.Any("error", err))
		}
		embedded = cmp.Or(embedded, g.embeddedOwner(dirs[i], err))
		stateRoot := slices.ContainsFunc(children, func(e *Ydb_Scheme.Entry) bool { return scheme.IsTopic(e) && e.GetName() == replica.TopicName })
		for _, child := range children {
			p := path.Join(dirs[i], child.GetName())
			switch {
			case scheme.IsHidden(child.GetName()):
			case scheme.IsTopic(child):
				topics = append(topics, p)
			case scheme.IsDirectory(child) && (!stateRoot || child.GetName() != "journal"):
				dirs = append(dirs, p)
			}
		}
	}
	if len(dirs) > maxSearched {
		g.logger.LogAttrs(ctx, slog.LevelWarn, "the database has too many directories to search all of them for other state roots",
			slog.Int("searched", maxSearched))
	}
	return topics, embedded, nil
}
