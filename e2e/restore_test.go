//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// TestRestoreUnderLoad takes backups under load, and restores them while the clients and the gateways keep running.
// Partitions split after each backup, and again after its restore. SQSGATE_E2E_SEED (default 1) chooses the pauses,
// and the backup that is restored twice.
func TestRestoreUnderLoad(t *testing.T) {
	t.Parallel()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SQSGATE_E2E_SEED"), "1"), 10, 64)
	testcheck.Must(t, err)
	t.Logf("seed %d", seed)
	if cluster() != "" {
		t.Skip("a cluster has no backups of messages")
	}

	for _, name := range []string{embedded, separate} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Without a profile, topicd splits a partition on request.
			restoreUnderLoad(t, startDeployment(t, &Deployment{split: name == separate, topics: []string{clockOffset}}), seed)
		})
	}
}

func restoreUnderLoad(t *testing.T, d *Deployment, seed uint64) {
	run := &restoreRun{t: t, d: d, chance: rand.New(rand.NewPCG(seed, 0)), ledgers: map[string]*restoreLedger{}}
	sending, stopSending := context.WithCancel(t.Context())
	receiving, stopReceiving := context.WithCancel(t.Context())
	var producers, workers sync.WaitGroup
	stop := func() {
		stopSending()
		stopReceiving()
		producers.Wait()
		workers.Wait()
	}
	defer stop()

	for _, name := range []string{"standard", "ordered.fifo"} {
		q := d.Actions(t, jsonProtocol).Create(t, name, attributes{"VisibilityTimeout": "2", "YdbMaxActivePartitions": "16"})
		l := &restoreLedger{queue: q, fifo: name != "standard"}
		run.ledgers[name] = l
		for group := range 3 {
			chance := run.fork()
			producers.Go(func() { l.produce(sending, group, chance) })
		}
		chance := run.fork()
		workers.Go(func() { l.consume(receiving, chance) })
	}

	rollbacks := run.restoreRepeatedly()
	stopSending()
	producers.Wait()
	for name, l := range run.ledgers {
		testcheck.Eventually(t, time.Minute, name+" is empty", func() bool { return l.queue.Counts() == [3]string{"0", "0", "0"} })
	}
	stop()

	for name, l := range run.ledgers {
		t.Run(name, func(t *testing.T) {
			l.checkDeliveries(t, rollbacks)
			l.checkIdentities(t)
			if l.fifo {
				l.checkOrder(t)
			}
		})
	}
}

// restoreRun is the operator of a deployment under load.
type restoreRun struct {
	t       *testing.T
	d       *Deployment
	chance  *rand.Rand
	ledgers map[string]*restoreLedger // by queue name
}

func (r *restoreRun) fork() *rand.Rand { return rand.New(rand.NewPCG(r.chance.Uint64(), 0)) }

// restoreRepeatedly restores two backups, of which the second is a backup of the restored first. It restores one twice.
func (r *restoreRun) restoreRepeatedly() (rollbacks []rollback) {
	twice := r.chance.IntN(2)
	for n := range 2 {
		r.awaitProgress()
		undo := rollback{backupBegan: time.Now()}
		backup := r.backUp()
		undo.backupEnded = time.Now()

		restores := 1
		if n == twice {
			restores = 2
		}
		for range restores {
			r.split()
			undo.stopBegan = time.Now()
			r.killStore()
			undo.stopEnded = time.Now()
			rollbacks = append(rollbacks, undo)
			r.restore(backup)
		}
		r.split()
	}
	return rollbacks
}

// awaitProgress waits until each queue has had a random number of sends and deliveries.
func (r *restoreRun) awaitProgress() {
	more := 20 + r.chance.IntN(60)
	for name, l := range r.ledgers {
		sent, received := l.counts()
		testcheck.Eventually(r.t, time.Minute, name+" makes progress", func() bool {
			sentNow, receivedNow := l.counts()
			return sentNow >= sent+more && receivedNow >= received+more/2
		})
	}
}

// split splits a partition of each queue, with traffic before and after.
func (r *restoreRun) split() {
	r.awaitProgress()
	for name, l := range r.ledgers {
		before := partitionsOf(r.t, r.d, name)
		active := (before + 1) / 2 // All partitions descend from one.
		change := &sqs.SetQueueAttributesInput{QueueUrl: l.queue.URL, Attributes: attributes{"YdbMinActivePartitions": strconv.Itoa(active + 1)}}
		_, err := l.queue.SetQueueAttributes(r.t.Context(), change)
		testcheck.Must(r.t, err)
		testcheck.Eventually(r.t, 30*time.Second, name+" is split", func() bool { return partitionsOf(r.t, r.d, name) > before })
	}
	r.awaitProgress()
}

// backUp returns the directory of a new backup. For a separate topic server, that is a copy of what a crash leaves,
// which equals a snapshot.
func (r *restoreRun) backUp() string {
	dir := filepath.Join(r.t.TempDir(), "backup")
	if !r.d.split {
		r.command("backup", dir, "--admin", r.d.AdminURL())
		return dir
	}

	r.d.KillTopicd()
	testcheck.Must(r.t, os.CopyFS(dir, os.DirFS(r.d.dataDir)))
	r.d.StartTopicd()
	return dir
}

func (r *restoreRun) killStore() {
	if r.d.split {
		r.d.KillTopicd()
	} else {
		r.d.KillGateway()
	}
}

// restore starts the topic server on a backup. It restarts the gateways once they have exited, as a supervisor does.
func (r *restoreRun) restore(backup string) {
	d := r.d
	d.dataDir = filepath.Join(r.t.TempDir(), "data")
	testcheck.Must(r.t, os.CopyFS(d.dataDir, os.DirFS(backup)))
	if !d.split {
		d.StartGateway()
		return
	}

	r.command("store", "mark-restored", d.dataDir)
	d.StartTopicd()
	for _, gateway := range append(d.takeOthers(), d.proc(&d.gateway)) {
		select {
		case <-gateway.exited:
		case <-time.After(time.Minute):
			gateway.kill()
			r.t.Errorf("%s keeps running on the restored topic server", gateway.name)
		}
	}
	d.KillGateway()
	d.StartGateway()
}

func (r *restoreRun) command(args ...string) {
	if out, err := exec.CommandContext(r.t.Context(), binary, args...).CombinedOutput(); err != nil {
		r.t.Fatalf("sqsgate %q: %v\n%s", args, err, out)
	}
}
