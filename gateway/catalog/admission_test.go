package catalog_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/journal"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// deployed is a running catalog that records its settings.
type deployed struct {
	*catalog.Catalog
	ended chan struct{}
	err   error // of Run, once ended is closed
	stop  func()
}

// deploy starts a catalog with the settings "root@consumer" and does not wait for it.
func (s *server) deploy(settings string, changes ...func(*catalog.Options)) *deployed {
	s.t.Helper()
	own, err := catalog.ParseDeployment(settings)
	if err != nil {
		s.t.Fatal(err)
	}
	o := catalog.Options{
		Topics: s.topics, Scheme: s.scheme, QueueRoot: own.QueueRoot, Consumer: own.Consumer, RecordSettings: true,
		Logger: slog.New(slog.NewTextHandler(s.t.Output(), nil)),
	}
	for _, change := range changes {
		change(&o)
	}
	d := &deployed{ended: make(chan struct{})}
	if d.Catalog, err = catalog.New(o); err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer close(d.ended)
		d.err = d.Run(ctx)
	}()
	d.stop = sync.OnceFunc(func() { cancel(); <-d.ended })
	s.t.Cleanup(d.stop)
	return d
}

// verdict waits until the catalog is admitted or has failed.
func (d *deployed) verdict() error {
	select {
	case <-d.Admitted():
		return nil
	case <-d.ended:
		return d.err
	case <-time.After(time.Minute):
		return d.Ready()
	}
}

func (s *server) admitted(settings string, changes ...func(*catalog.Options)) *deployed {
	s.t.Helper()
	d := s.deploy(settings, changes...)
	if err := d.verdict(); err != nil {
		s.t.Fatalf("%s: %v", settings, err)
	}
	return d
}

// rejected checks that the catalog fails because of the setting, with all the texts in its error.
func (s *server) rejected(d *deployed, setting string, texts ...string) {
	s.t.Helper()
	var wrong *catalog.SettingsError
	if err := d.verdict(); !errors.As(err, &wrong) || wrong.Setting != setting {
		s.t.Fatalf("got %v, want an error about --%s", err, setting)
	}
	for _, text := range texts {
		if !strings.Contains(wrong.Error(), text) {
			s.t.Errorf("%q lacks %q", wrong, text)
		}
	}
}

func (s *server) create(c *catalog.Catalog, name string) catalog.Queue {
	s.t.Helper()
	q, _, err := c.Create(s.ctx(), catalog.CreateRequest{
		Name: name, Attributes: map[string]string{"VisibilityTimeout": "600"}, Tags: map[string]string{"team": "a"},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return q
}

func (s *server) logEnd() int64 {
	return s.describe("/local/sqsgate/catalog").GetPartitions()[0].GetPartitionStats().GetPartitionOffsets().GetEnd()
}

func unrecorded(o *catalog.Options) { o.RecordSettings = false }

func stateRoot(root string) func(*catalog.Options) {
	return func(o *catalog.Options) { o.StateRoot = root }
}

func from(root, consumer string) func(*catalog.Options) {
	return func(o *catalog.Options) { o.ChangeFrom = &catalog.Deployment{QueueRoot: root, Consumer: consumer} }
}

// fromRecordsAndSnapshots runs the test with a log that has no snapshot and with one that has many.
func fromRecordsAndSnapshots(t *testing.T, test func(t *testing.T, s *server, snapshots func(*catalog.Options))) {
	t.Helper()
	for name, after := range map[string]int{"records": 1000, "snapshots": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, newServer(t), func(o *catalog.Options) { o.SnapshotAfter = after })
			})
		})
	}
}

func TestWrongSettingsChangeNothing(t *testing.T) {
	fromRecordsAndSnapshots(t, func(t *testing.T, s *server, snapshots func(*catalog.Options)) {
		first := s.admitted("team@right", snapshots)
		s.create(first.Catalog, "orders")
		testcheck.Sleep(time.Second)
		first.stop()
		end := s.logEnd()
		s.rejected(s.deploy("team@wrong", snapshots), "consumer", `"wrong"`, `"right"`, "--change-settings-from team@right")
		s.rejected(s.deploy("other@right", unrecorded), "queue-root", `"other"`, `"team"`)
		s.rejected(s.deploy("team@wrong", from("team", "stale")), "consumer", `"right"`)

		s.control.Fail("DescribeTopic", 30, Ydb.StatusIds_UNAVAILABLE) // the server is reachable only later
		s.rejected(s.deploy("team@wrong"), "consumer", `"right"`)
		s.admitted("team@right")
		if s.logEnd() != end {
			t.Errorf("the log has grown from %d to %d records", end, s.logEnd())
		}
	})
}

// Two gateways with conflicting settings start at the same time, or one starts at any step of the other's startup.
func TestFirstSettingsWin(t *testing.T) {
	// The gateways order their state roots by creation time, in milliseconds. Without latency, both get the same time
	// even if one gateway has already finished its search for the other. Both could then start (edge case G13).
	const latency = time.Millisecond

	type gateway struct{ settings, state string }
	compete := func(t *testing.T, gateways []gateway) {
		for lead := time.Duration(0); lead <= 20*latency; lead += latency {
			synctest.Test(t, func(t *testing.T) {
				s := newServerWith(t, func(o *topicd.Options) { o.Latency = latency })

				a := s.deploy(gateways[0].settings, stateRoot(gateways[0].state))
				testcheck.Sleep(lead)
				b := s.deploy(gateways[1].settings, stateRoot(gateways[1].state))

				if errA, errB := a.verdict(), b.verdict(); (errA == nil) == (errB == nil) {
					t.Errorf("started %v apart: want exactly one gateway, got %v and %v", lead, errA, errB)
				}
			})
		}
	}

	for name, gateways := range map[string][]gateway{
		"consumers":   {{"@a", "sqsgate"}, {"@b", "sqsgate"}},
		"state roots": {{"@a", "one"}, {"@a", "two"}},
	} {
		t.Run(name, func(t *testing.T) { testcheck.InBothOrders(t, gateways, compete) })
	}
}

func TestSettingsOfAnEarlierVersionAreAdopted(t *testing.T) {
	fromRecordsAndSnapshots(t, func(t *testing.T, s *server, snapshots func(*catalog.Options)) {
		old := s.admitted("team@"+consumer, unrecorded, snapshots)
		for _, name := range []string{"dropped", "events@billing"} {
			s.create(old.Catalog, name)
		}
		s.createTopic("/local/team/orders", "audit")
		want := s.create(old.Catalog, "orders")
		testcheck.Sleep(time.Second)
		old.stop()
		s.dropTopic("/local/team/dropped")
		s.createTopic(journal.Path("/local/sqsgate", "team/orders", consumer, want.Incarnation))
		end := s.logEnd()

		s.rejected(s.deploy("team@sqsgate"), "consumer", `"sqsgate"`, "--consumer "+consumer)
		s.rejected(s.deploy("team@audit"), "consumer", `"audit"`, "--consumer "+consumer) // the topic has both
		s.rejected(s.deploy("team@billing"), "consumer", `"billing"`)
		s.rejected(s.deploy("@"+consumer), "queue-root", `--queue-root "team"`)
		s.rejected(s.deploy("team@new", from("team", "typo")), "change-settings-from", "team@typo")
		s.rejected(s.deploy("team@"+consumer, stateRoot("typo")), "state-root", `"typo"`, `"sqsgate"`)
		if s.logEnd() != end {
			t.Errorf("the log has grown from %d to %d records", end, s.logEnd())
		}
		if got, _ := s.admitted("team@" + consumer).Cached("orders"); !cmp.Equal(got, want) {
			t.Error(cmp.Diff(want, got))
		}
		s.rejected(s.deploy("team@sqsgate"), "consumer", "belongs to a deployment")
	})
}

// Under the wrong default consumer, two queues of one topic have the same name.
func TestStoredNameContradictsTheConsumer(t *testing.T) {
	fromRecordsAndSnapshots(t, func(_ *testing.T, s *server, snapshots func(*catalog.Options)) {
		old := s.admitted("@a", unrecorded, snapshots)
		s.create(old.Catalog, "orders@audit")
		s.create(old.Catalog, "orders")
		testcheck.Sleep(time.Second)
		old.stop()
		s.rejected(s.deploy("@audit"), "consumer", "orders@audit")
		s.rejected(s.deploy("@a", stateRoot("typo")), "state-root")
	})
}

func TestOperatorConfirmsSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		old := s.admitted("@a", unrecorded)
		s.create(old.Catalog, "orders")
		old.stop()
		s.dropTopic("/local/orders")
		s.rejected(s.deploy("@a"), "queue-root", "/local/orders", "--change-settings-from @a")
		s.admitted("@a", from("", "a"))
	})
}

// DeleteQueue must be possible right after an upgrade, even if the settings cannot be recorded yet.
func TestUpgradeWithAFullDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		old := s.admitted("@a", unrecorded)
		s.create(old.Catalog, "orders")
		old.stop()
		release := s.control.FillDatabase()
		s.admitted("@a")
		release()
		testcheck.Sleep(time.Minute)
		s.rejected(s.deploy("@b"), "consumer", "belongs to a deployment")
	})
}

func TestChangedSettingsRenameQueues(t *testing.T) {
	fromRecordsAndSnapshots(t, func(t *testing.T, s *server, snapshots func(*catalog.Options)) {
		old := s.admitted("team@a", unrecorded, snapshots)
		before := []catalog.Queue{s.create(old.Catalog, "orders"), s.create(old.Catalog, "orders@b")}
		check := func(d *deployed, want ...string) {
			t.Helper()
			if got := names(d.Catalog); len(got) != len(want) {
				t.Errorf("queues %q, want %q", got, want)
			}
			for i, q := range before {
				q.Name = want[i]
				if got, _ := d.Cached(q.Name); !cmp.Equal(got, q) {
					t.Error(cmp.Diff(q, got))
				}
			}
		}
		s.rejected(s.deploy("elsewhere@a", from("team", "a")), "queue-root", "/local/team/orders", "outside")

		check(s.admitted("@b", from("team", "a"), snapshots), "team/orders@a", "team/orders")
		testcheck.Sleep(time.Second)
		select {
		case <-old.ended:
		default:
			t.Fatal("a gateway with the former settings keeps running")
		}
		if wrong := new(catalog.SettingsError); !errors.As(old.err, &wrong) {
			t.Errorf("it ended with %v", old.err)
		}
		check(s.admitted("@b"), "team/orders@a", "team/orders")
		check(s.admitted("team@a", from("", "b")), "orders", "orders@b")
	})
}

func TestTwoStateRootsOnOneConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		first := s.admitted("team@a", stateRoot("deep/state"))
		s.create(first.Catalog, "orders@audit")
		for _, settings := range []string{"team@a", "@a", "team/sub@a", "team@audit"} {
			s.rejected(s.deploy(settings), "state-root", `"sqsgate"`, `"deep/state"`)
		}
		s.admitted("teams@a", stateRoot("second"))
		s.admitted("team@b", stateRoot("third"))
		s.rejected(s.deploy("team@a", stateRoot("third"), from("team", "b")), "state-root", `"deep/state"`)

		first.stop()
		s.dropTopic("/local/deep/state/catalog")
		s.admitted("team@a")
	})
}

// delaySettings fails the writes to the catalog log of the default state root for a time.
func (s *server) delaySettings(delay time.Duration) {
	end := time.Now().Add(delay)
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		if p.Path == "/local/sqsgate/catalog" && request.GetWriteRequest() != nil && time.Now().Before(end) {
			return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
		}
		return topicd.Fault{}
	})
}

// yielded checks that a catalog stops within the given time, and names the other state root.
func (s *server) yielded(d *deployed, within time.Duration, other string) {
	s.t.Helper()
	select {
	case <-d.ended:
	case <-time.After(within):
		s.t.Fatalf("the catalog still runs after %v", within)
	}
	if _, ok := errors.AsType[*catalog.SettingsError](d.err); !ok || !strings.Contains(d.err.Error(), other) {
		s.t.Errorf("got %v, want an error that names %s", d.err, other)
	}
}

// However late the older deployment records its settings, it goes on and the newer one yields, at each later start too.
func TestOverlappingFirstStarts(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Second, 5 * time.Second, 40 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := newServer(t)
			s.delaySettings(delay)
			older := s.deploy("@a")
			testcheck.Elapse(100 * time.Millisecond)
			newer := s.deploy("@a", stateRoot("other"))
			testcheck.Must(t, older.verdict())
			testcheck.Elapse(delay) // A gateway that cannot write is admitted before its settings are stored.
			s.yielded(newer, time.Second, `"sqsgate"`)

			s.rejected(s.deploy("@a", stateRoot("other")), "state-root", `"sqsgate"`)
			again := s.admitted("@a")
			testcheck.Elapse(time.Hour)
			for _, d := range []*deployed{older, again} {
				select {
				case <-d.ended:
					t.Errorf("delay %v: the older deployment stopped: %v", delay, d.err)
				default:
				}
			}
		})
	}
}

// A deployment with queues does not wait for the search at a later start, but yields once the search succeeds.
func TestConflictIsFoundAtALaterStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.admitted("@a")
		testcheck.Elapse(time.Second)
		forced := s.admitted("@a", stateRoot("other"), from("", "a"))
		s.create(forced.Catalog, "orders")
		forced.stop()

		err := catalog.Inspect(s.ctx(), catalog.Options{Topics: s.topics, Scheme: s.scheme, Consumer: "a", StateRoot: "other", RecordSettings: true}, func(*catalog.Catalog) {})
		if _, ok := errors.AsType[*catalog.SettingsError](err); !ok {
			t.Errorf("Inspect: %v, want the conflict", err)
		}

		mend := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "ListDirectory" && p.Path == "/local" {
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
			}
			return topicd.Fault{}
		})
		began := time.Now()
		newer := s.admitted("@a", stateRoot("other"))
		if took := time.Since(began); took > time.Second {
			t.Errorf("the start took %v", took)
		}
		testcheck.Elapse(time.Minute)
		mend()
		s.yielded(newer, time.Minute, `"sqsgate"`)
	})
}

func TestQueueOfAnOlderDeploymentStopsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		older := s.admitted("@a")
		testcheck.Elapse(time.Second)
		newer := s.admitted("@b", stateRoot("other"))
		s.create(newer.Catalog, "orders")
		newer.stop()
		s.create(older.Catalog, "orders@b")

		newer = s.admitted("@b", stateRoot("other"))
		select {
		case <-newer.ended:
			t.Errorf("the newer deployment stopped: %v", newer.err)
		case <-time.After(time.Minute):
		}
	})
}

func TestParseDeployment(t *testing.T) {
	for _, text := range []string{"", "a", "a@", "a@b@c", "../a@b", "a//b@c"} {
		if d, err := catalog.ParseDeployment(text); err == nil {
			t.Errorf("%q is accepted as %+v", text, d)
		}
	}
	for _, text := range []string{"@a", "a/b@c"} {
		if d, err := catalog.ParseDeployment(text); err != nil || d.String() != text {
			t.Errorf("%q: %+v, %v", text, d, err)
		}
	}
}
