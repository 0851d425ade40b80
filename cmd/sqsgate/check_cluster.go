package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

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

var errInterrupted = errors.New("the check was interrupted")

// checkCluster tests the permissions and the YDB features that the gateway needs, with temporary objects in the two
// roots. It prints which features are supported and what the gateway uses them for. It returns an error if a required
// permission or feature is missing.
func checkCluster(ctx context.Context, cfg config.Config, out io.Writer, warn func(string)) (err error) {
	// A signal must not end the process before the test objects are removed.
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()

	conn, err := dial(ctx, cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close(context.WithoutCancel(ctx))) }()

	p := newProbe(conn, cfg, warn)
	failed := p.run(ctx, cfg)
	left := p.objects.remove(context.WithoutCancel(ctx))
	if ctx.Err() != nil {
		return errors.Join(errInterrupted, left)
	}
	if _, wrong := errors.AsType[*catalog.SettingsError](failed); wrong {
		return catalogError(failed)
	}
	if err := declarationError(failed); err != nil {
		return err
	}

	if err := p.print(out, failed == nil); err != nil {
		return err
	}
	if err := errors.Join(failed, left); err != nil {
		return &config.Error{Key: "ydb", Value: cfg.YDB, Err: err}
	}
	return nil
}

// checkRecorded compares the settings and the declarations with the catalog, as serve does, but writes nothing.
func (p *probe) checkRecorded(ctx context.Context, cfg config.Config) error {
	ctx, cancel := context.WithTimeout(ctx, recordedTimeout)
	defer cancel()

	from, err := changeFrom(cfg)
	if err != nil {
		return err
	}

	options := catalog.Options{
		Topics:         p.conn.Topics(),
		Scheme:         p.conn.Scheme(),
		Database:       p.conn.Database(),
		QueueRoot:      cfg.QueueRoot,
		StateRoot:      cfg.StateRoot,
		Consumer:       cfg.Consumer,
		RecordSettings: true,
		ChangeFrom:     from,
	}

	var harmfulChange error
	err = catalog.Inspect(ctx, options, func(stored *catalog.Catalog) {
		reviewDeclarations(ctx, cfg, stored, p.warn)
		p.storedQueue(ctx, stored)
		harmfulChange = cmp.Or(checkChange(cfg, stored), checkTargets(ctx, cfg, stored))
	})
	return cmp.Or(err, harmfulChange)
}

// probe tests a database.
type probe struct {
	conn                 *ydb.Conn
	queueRoot, stateRoot string // absolute paths
	warn                 func(string)

	objects *testObjects
	missing []missingPermission // those that the gateway cannot do without
	usage   usage
	rows    [][3]string // feature, whether it is supported, what it is used for
}

func newProbe(conn *ydb.Conn, cfg config.Config, warn func(string)) *probe {
	return &probe{
		conn:      conn,
		queueRoot: path.Join(conn.Database(), cfg.QueueRoot),
		stateRoot: path.Join(conn.Database(), cfg.StateRoot),
		warn:      warn,
		objects:   newTestObjects(conn),
	}
}

func (p *probe) row(what, has, uses string) { p.rows = append(p.rows, [3]string{what, has, uses}) }

// has formats the result of a test.
func has(err error) string {
	if err == nil {
		return "yes"
	}
	if response, ok := errors.AsType[*ydb.Error](err); ok {
		err = response // The path of the test object is of no interest.
	}
	return "no: " + strings.Join(strings.Fields(err.Error()), " ")
}

// run runs all tests. The caller removes the test objects.
func (p *probe) run(ctx context.Context, cfg config.Config) error {
	ctx, cancel := context.WithTimeout(ctx, recordedTimeout+probeTimeout)
	defer cancel()

	if err := p.connect(ctx); err != nil {
		return err
	}
	if err := p.storedState(ctx); err != nil {
		return err
	}

	if len(p.missing) == 0 { // Otherwise the comparison might wait for a catalog that it cannot read.
		unread := p.checkRecorded(ctx, cfg)
		if _, wrong := errors.AsType[*catalog.SettingsError](unread); wrong || declarationError(unread) != nil {
			return unread
		}
		if unread != nil && ctx.Err() == nil {
			p.warn("cannot compare the settings with those recorded in the database: " + unread.Error())
			reviewDeclarations(ctx, cfg, nil, p.warn)
		}
	}

	err := p.tryObjects(ctx)
	if len(p.missing) > 0 {
		return lacking(p.missing)
	}
	if p.objects.exceeded != nil {
		return fmt.Errorf("a database limit or quota does not allow the test topics: %w", p.objects.exceeded)
	}
	return err
}

// connect waits for the connection to the cluster.
func (p *probe) connect(ctx context.Context) error {
	err := p.conn.AwaitReady(ctx, connectTimeout)
	if ydb.Denied(err) && !errors.Is(err, ydb.ErrLoginRejected) {
		return lacking([]missingPermission{{permissionConnect, p.conn.Database(), err}})
	}
	if unreached := p.conn.UnreachedNodes(); unreached != nil {
		p.warn(unreached.Error())
	}
	return err
}

// tryObjects runs the tests that create objects. It stops at the first required feature that is missing, but tries
// every permission.
func (p *probe) tryObjects(ctx context.Context) error {
	if err := p.listings(ctx); err != nil {
		return err
	}
	p.usage = countPaths(ctx, p.conn)

	node, err := p.creations(ctx)
	if err != nil || len(p.missing) > 0 {
		return err
	}

	p.speeds(ctx)
	if err := p.retention(ctx); err != nil {
		return err
	}
	if err := p.queue(ctx); err != nil {
		return err
	}
	p.consumers(ctx)
	return p.coordination(ctx, node)
}

const optionalFeaturesNote = `# The features marked "no" are optional, and the gateway runs without them. docs/ydb.md describes what it does instead.`

// print writes the table as YAML comments. passed means that the database has every required feature.
func (p *probe) print(out io.Writer, passed bool) error {
	if len(p.rows) == 0 {
		return nil
	}

	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(w, "# %s\tused for\tsupported\n", p.conn.Database()) // Flush returns the error.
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
