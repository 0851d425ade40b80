package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/config"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
)

const (
	// probeTimeout bounds the tests of the database's features.
	probeTimeout = time.Minute
	// recordedTimeout bounds the comparison with the recorded settings.
	recordedTimeout = 30 * time.Second
	// connectTimeout is how long it repeats failed attempts to connect.
	connectTimeout = 5 * time.Second
)

// checkCluster tests the YDB features that the gateway needs, with temporary topics under the state
// root. It prints which features are supported and what the gateway uses them for. It returns an
// error if a required feature is missing.
func checkCluster(ctx context.Context, cfg config.Config, out io.Writer, warn func(string)) (err error) {
	ctx, cancel := context.WithTimeout(ctx, recordedTimeout+probeTimeout)
	defer cancel()
	conn, err := dial(ctx, cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close(context.WithoutCancel(ctx))) }()
	if err := conn.AwaitReady(ctx, connectTimeout); err != nil {
		return &config.Error{Key: "ydb", Value: cfg.YDB, Err: err}
	}

	unread := checkRecorded(ctx, cfg, conn, warn)
	if _, wrong := errors.AsType[*catalog.SettingsError](unread); wrong {
		return catalogError(unread)
	}

	p := &probe{conn: conn, dir: path.Join(conn.Database(), cfg.StateRoot, "check-"+strconv.FormatUint(rand.Uint64(), 36))}
	failed := p.run(ctx)
	if err := p.print(out, conn.Database(), failed == nil); err != nil {
		return err
	}
	if failed != nil {
		return &config.Error{Key: "ydb", Value: cfg.YDB, Err: failed}
	}
	if unread != nil {
		warn("cannot compare the settings with those recorded in the database: " + unread.Error())
		reviewDeclarations(ctx, cfg, nil, warn)
	}
	return nil
}

// checkRecorded compares the settings and the declarations with the catalog, as serve does, but writes nothing.
func checkRecorded(ctx context.Context, cfg config.Config, conn *ydb.Conn, warn func(string)) error {
	ctx, cancel := context.WithTimeout(ctx, recordedTimeout)
	defer cancel()

	from, err := changeFrom(cfg)
	if err != nil {
		return err
	}

	options := catalog.Options{
		Topics:         conn.Topics(),
		Scheme:         conn.Scheme(),
		Database:       conn.Database(),
		QueueRoot:      cfg.QueueRoot,
		StateRoot:      cfg.StateRoot,
		Consumer:       cfg.Consumer,
		RecordSettings: true,
		ChangeFrom:     from,
	}

	var harmfulChange error
	err = catalog.Inspect(ctx, options, func(stored *catalog.Catalog) {
		reviewDeclarations(ctx, cfg, stored, warn)
		harmfulChange = checkChange(cfg, stored)
	})
	return cmp.Or(err, harmfulChange)
}

// probe tests a database.
type probe struct {
	conn  *ydb.Conn
	dir   string // directory of the temporary topics
	count int
	node  string // the temporary coordination node; "" if there is none
	// exceeded is the first response that reported a limit or a spent quota. The rows after it say
	// nothing about the cluster's features.
	exceeded error
	usage    usage
	rows     [][3]string // feature, whether it is supported, what it is used for
}

func (p *probe) row(what, has, uses string) { p.rows = append(p.rows, [3]string{what, has, uses}) }

// has formats the result of a test.
func has(err error) string {
	if err == nil {
		return "yes"
	}
	return "no: " + strings.Join(strings.Fields(err.Error()), " ")
}

// run runs the tests in order, and stops at the first required feature that is missing.
func (p *probe) run(ctx context.Context) (err error) {
	if err := p.database(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.clean(context.WithoutCancel(ctx))) }()
	p.speeds(ctx)
	if err = p.retention(ctx); err == nil {
		err = p.queue(ctx)
	}
	if err == nil {
		p.consumers(ctx)
		err = p.coordination(ctx)
	}
	if p.exceeded != nil {
		return fmt.Errorf("a database limit or quota does not allow the test topics: %w", p.exceeded)
	}
	return err
}

// database tests that the database exists and that the state root is writable.
func (p *probe) database(ctx context.Context) error {
	list, err := p.conn.Scheme().ListDirectory(ctx, &Ydb_Scheme.ListDirectoryRequest{Path: p.conn.Database()})
	err = ydb.Operation(list.GetOperation(), err, nil)
	p.row("listing the database", has(err), "discovering existing topics")
	if err != nil {
		return fmt.Errorf("cannot list the database %s: %w", p.conn.Database(), err)
	}
	p.usage = countPaths(ctx, p.conn)
	err = withinQuota(ctx, p.conn.Scheme().MakeDirectory, &Ydb_Scheme.MakeDirectoryRequest{Path: p.dir})
	p.row("directories under the state root", has(err), "catalog and journals")
	if err != nil {
		return fmt.Errorf("cannot create a directory under %s: %w", path.Dir(p.dir), err)
	}
	return nil
}

// create creates a topic and describes it.
func (p *probe) create(ctx context.Context, change func(*Ydb_Topic.CreateTopicRequest)) (*Ydb_Topic.DescribeTopicResult, error) {
	req := &Ydb_Topic.CreateTopicRequest{
		Path:                 path.Join(p.dir, "topic"+strconv.Itoa(p.count+1)),
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: 1},
	}
	change(req)
	err := withinQuota(ctx, p.conn.Topics().CreateTopic, req)
	if !p.noteExceeded(err) && !ydb.Is(err, Ydb.StatusIds_BAD_REQUEST) { // the topic may exist even if the call failed
		p.count++
	}
	if err != nil {
		return nil, err
	}
	t, err := ydb.DescribeSettings(ctx, p.conn.Topics(), req.GetPath())
	p.usage.serverless = p.usage.serverless || t.GetMeteringMode() != Ydb_Topic.MeteringMode_METERING_MODE_UNSPECIFIED
	return t, err
}

// noteExceeded reports whether err is a limit of the database or a spent quota, and keeps the first.
func (p *probe) noteExceeded(err error) bool {
	if !ydb.OverLimit(err) && !ydb.OverSchemaQuota(err) {
		return false
	}
	p.exceeded = cmp.Or(p.exceeded, err)
	return true
}

// speeds finds the highest write speed available for journals.
func (p *probe) speeds(ctx context.Context) {
	uses := "journals"
	for _, mib := range []int64{10, 1} {
		_, err := p.create(ctx, func(req *Ydb_Topic.CreateTopicRequest) {
			req.PartitionWriteSpeedBytesPerSecond, req.PartitionWriteBurstBytes = mib<<20, mib<<20
		})
		p.row(fmt.Sprintf("write speed of %d MiB/s", mib), has(err), uses)
		if err == nil {
			uses = ""
		}
	}
}

var errDropped = errors.New("the setting is silently ignored")

// retention finds the best available way to retain unread messages.
func (p *probe) retention(ctx context.Context) error {
	consumer := func(c *Ydb_Topic.Consumer) func(*Ydb_Topic.CreateTopicRequest) {
		return func(req *Ydb_Topic.CreateTopicRequest) {
			c.Name = "c"
			req.Consumers = []*Ydb_Topic.Consumer{c}
		}
	}
	of := func(t *Ydb_Topic.DescribeTopicResult) *Ydb_Topic.Consumer {
		if len(t.GetConsumers()) == 0 {
			return nil
		}
		return t.GetConsumers()[0]
	}
	t, importantErr := p.create(ctx, consumer(&Ydb_Topic.Consumer{Important: true}))
	if importantErr == nil && !of(t).GetImportant() {
		importantErr = errDropped
	}
	p.row("important consumers", has(importantErr), "catalog and journals")
	t, periodErr := p.create(ctx, consumer(&Ydb_Topic.Consumer{AvailabilityPeriod: durationpb.New(97 * time.Hour)}))
	if periodErr == nil && of(t).GetAvailabilityPeriod() == nil {
		periodErr = errDropped
	}
	p.row("availability period of consumers", has(periodErr), "queues")
	uses := ""
	if periodErr != nil {
		uses = "queues, in place of availability periods"
	}
	retain := func(what, uses string, period time.Duration, mb int64) error {
		_, err := p.create(ctx, func(req *Ydb_Topic.CreateTopicRequest) {
			req.RetentionPeriod = durationpb.New(period)
			req.RetentionStorageMb = mb
		})
		p.row("retention of "+what, has(err), uses)
		return err
	}
	longErr := retain("4 days and an hour", uses, 97*time.Hour, 0)
	if longErr == nil {
		uses = ""
	}
	_ = retain("a week with 50 GiB reserved", "catalog and journals, as a last resort", 168*time.Hour, 50<<10) // the row reports it
	dayErr := retain("a day", uses, 24*time.Hour, 0)
	if periodErr != nil && longErr != nil && dayErr != nil {
		return fmt.Errorf("the database cannot retain messages until they are received: %w", errors.Join(periodErr, dayErr))
	}
	return nil
}

var errNoKeyRanges = errors.New("the server reports no key ranges for an autopartitioned topic, so message groups would change partitions after a split")

// queue creates a queue's topic, and writes and reads it as the gateway does.
func (p *probe) queue(ctx context.Context) error {
	t, err := p.create(ctx, func(req *Ydb_Topic.CreateTopicRequest) {
		// A single partition's key range has no bounds, so two are needed to detect key ranges.
		req.PartitioningSettings.MinActivePartitions = 2
		req.PartitioningSettings.MaxActivePartitions = 10
		req.PartitioningSettings.AutoPartitioningSettings = &Ydb_Topic.AutoPartitioningSettings{
			Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
			PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
				StabilizationWindow: durationpb.New(30 * time.Second), UpUtilizationPercent: 80, DownUtilizationPercent: 20,
			},
		}
		req.Consumers = []*Ydb_Topic.Consumer{{Name: "c"}}
	})
	p.row("autopartitioning", has(err), "queues")
	if err != nil {
		return fmt.Errorf("cannot create autopartitioned topics: %w", err)
	}
	topic := path.Join(p.dir, "topic"+strconv.Itoa(p.count))
	described, err := ydb.Describe(ctx, p.conn.Topics(), ydb.DescribeRequest{Path: topic})
	if err != nil {
		return err
	}
	hasRanges := len(described.Partitions[0].To) > 0
	p.row("key ranges of partitions", plain(hasRanges), "keeping a group in order when a partition splits")
	if !hasRanges {
		return errNoKeyRanges
	}
	p.row("consumer types", plain(ydb.HasType(ydb.ConsumerOf(t, "c"))), "detecting the consumers of YDB's own SQS API")
	seqNo, err := p.write(ctx, topic, 7<<40)
	p.row("writing with explicit sequence numbers", has(err), "sends, journals, moves")
	if err != nil {
		return fmt.Errorf("writing: %w", err)
	}
	_, last, err := ydb.OpenWriter(ctx, p.conn.Topics(), topic, 0, "check")
	if err == nil && last != seqNo {
		err = fmt.Errorf("the last sequence number is %d, not %d", last, seqNo)
	}
	p.row("last sequence number of a producer", has(err), "journals")
	if err != nil {
		return fmt.Errorf("reading a producer's last sequence number: %w", err)
	}
	reader, err := ydb.OpenReader(ctx, p.conn.Topics(), ydb.ReadRequest{Path: topic, Credit: 1 << 20})
	if err == nil {
		defer reader.Close()
		_, _, err = reader.Read()
	}
	p.row("reading without a consumer", has(err), "receives, journals")
	if err != nil {
		return fmt.Errorf("reading without a consumer: %w", err)
	}
	resp, err := p.conn.Topics().CommitOffset(ctx, &Ydb_Topic.CommitOffsetRequest{Path: topic, Consumer: "c", Offset: 1})
	err = ydb.Operation(resp.GetOperation(), err, nil)
	p.row("commits", has(err), "journals, catalog")
	if err != nil {
		return fmt.Errorf("committing: %w", err)
	}
	return nil
}

func plain(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// write writes one message and waits for its acknowledgement.
func (p *probe) write(ctx context.Context, topic string, seqNo int64) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, _, err := ydb.OpenWriter(ctx, p.conn.Topics(), topic, 0, "check")
	if err != nil {
		return 0, err
	}
	err = ydb.SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec:    int32(Ydb_Topic.Codec_CODEC_RAW),
			Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{{SeqNo: seqNo, Data: []byte("x"), UncompressedSize: 1}},
		}},
	})
	if err == nil {
		_, err = ydb.ReceiveWrite(stream)
	}
	return seqNo, err
}

// clean drops everything that the probe created.
func (p *probe) clean(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for n := range p.count {
		topic := path.Join(p.dir, "topic"+strconv.Itoa(n+1))
		err := ydb.Repeat(ctx, func() error {
			return retryQuota(func() error { return ydb.DropTopic(ctx, p.conn.Topics(), topic, "") })
		})
		if err != nil {
			return fmt.Errorf("dropping the test topics under %s: %w", p.dir, err)
		}
	}
	return ydb.Repeat(ctx, func() error { return p.removeDirectory(ctx) })
}

// removeDirectory drops the coordination node and removes the directory, which confirms that drop.
func (p *probe) removeDirectory(ctx context.Context) error {
	if p.node != "" {
		if err := withinQuota(ctx, p.conn.Coordination().DropNode, &Ydb_Coordination.DropNodeRequest{Path: p.node}); err != nil && !ydb.Missing(err) {
			return fmt.Errorf("dropping %s: %w", p.node, err)
		}
	}
	return retryQuota(func() error {
		removed, err := ydb.RemoveDirectory(ctx, p.conn.Scheme(), p.dir)
		if err == nil && !removed {
			return fmt.Errorf("removing %s: it is not empty: %w", p.dir, ydb.ErrUnconfirmed)
		}
		return err
	})
}

const optionalFeaturesNote = `# The features marked "no" are optional, and the gateway runs without them. docs/ydb.md describes what it does instead.`

// print writes the table as YAML comments. passed means that the database has every required feature.
func (p *probe) print(out io.Writer, database string, passed bool) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(w, "# %s\tused for\tsupported\n", database) // Flush returns the error.
	for _, r := range p.rows {
		_, _ = fmt.Fprintf(w, "# %s\t%s\t%s\n", r[0], r[2], r[1])
	}

	unsupported := func(row [3]string) bool { return row[1] != "yes" }
	if passed && slices.ContainsFunc(p.rows, unsupported) {
		_, _ = fmt.Fprintln(w, optionalFeaturesNote) // Flush returns the error.
	}

	if err := w.Flush(); err != nil {
		return err
	}
	return p.usage.print(out)
}
