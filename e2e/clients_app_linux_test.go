//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// realClient is an application in testdata/clients, which finds its server in the variable SQS_ADDRESS.
//
// The sender reads lines "JOB [MESSAGE_GROUP]". It sends each job to the queue jobs, or with a group to jobs.fifo, and
// then prints "sent JOB". It exits at the first failure. A worker prints "started JOB" for each attempt, and "done JOB"
// for a successful one.
type realClient struct {
	name     string // also its directory, in which the commands run
	packages string // those of Debian that it needs; .ci/run installs them
	// probe is a command that succeeds if the client is installed.
	probe   []string
	sender  []string
	workers [][]string
}

// A job's name ends in its kind.
const (
	ordinaryJob = "ordinary"
	flakyJob    = "flaky"  // fails once
	poisonJob   = "poison" // always fails
	// recoverablePoisonJob is a poisonJob. In Symfony, its exception asks for a retry regardless of max_retries.
	recoverablePoisonJob = "recoverable-" + poisonJob
)

const (
	clientGroups = 5
	// clientTimeout guards against a hang. The longest regular wait is for the three visibility timeouts of a FIFO job
	// that always fails.
	clientTimeout = 2 * time.Minute
)

// command prepares a process that sees none of the developer's AWS settings, Python packages or proxies.
func (c realClient) command(ctx context.Context, home string, args []string) *exec.Cmd {
	cmd := tiedCommand(ctx, args[0], args[1:]...)
	cmd.Dir = filepath.Join("testdata", "clients", c.name)
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + home, "PYTHONDONTWRITEBYTECODE=1",
		"AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null", "BOTO_CONFIG=/dev/null",
	}
	killGroupOnCancel(cmd) // Celery forks.
	return cmd
}

func (c realClient) skipUnlessInstalled(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), clientTimeout)
	defer cancel()

	if out, err := c.command(ctx, t.TempDir(), c.probe).CombinedOutput(); err != nil {
		t.Logf("%v: %v\n%s", c.probe, err, out)
		t.Skipf("%s is not installed; on Debian, it needs the packages %s", c.name, c.packages)
	}
}

// clientProcess is a sender or a worker.
type clientProcess struct {
	kill   context.CancelFunc
	exited chan struct{}
}

func (p *clientProcess) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

func (p *clientProcess) stop() {
	p.kill()
	<-p.exited
}

// clientJob is a job for the standard queue, or for the FIFO queue if it has a group.
type clientJob struct{ name, group string }

func (job clientJob) is(kind string) bool { return strings.HasSuffix(job.name, kind) }

func groupName(number int) string { return fmt.Sprint("group", number) }

// clientApp runs the processes of a client, and keeps the record of their jobs. It starts and checks the processes
// only while one of its methods waits.
type clientApp struct {
	t       *testing.T
	client  realClient
	address string
	home    string

	// restartsWorkers replaces a worker that has exited, as a process manager does. Otherwise the exit fails the test.
	restartsWorkers bool
	workers         []*clientProcess // in the order of realClient.workers; empty while they are stopped
	sender          *clientProcess   // the latest one, or nil

	lastNumber     int
	submitted      []clientJob // in the order in which they are sent
	stdout, stderr testcheck.Log
}

func newClientApp(t *testing.T, client realClient, address string) *clientApp {
	t.Helper()
	a := &clientApp{t: t, client: client, address: address, home: t.TempDir()}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the client's output:\n%s\nthe client's errors:\n%s", &a.stdout, &a.stderr)
		}
	})
	return a
}

// start starts a process, which ends with the test at the latest.
func (a *clientApp) start(args []string, input string) *clientProcess {
	ctx, kill := context.WithCancel(a.t.Context())
	p := &clientProcess{kill: kill, exited: make(chan struct{})}

	cmd := a.client.command(ctx, a.home, args)
	cmd.Env = append(cmd.Env, "SQS_ADDRESS="+a.address)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &a.stdout
	cmd.Stderr = &a.stderr
	testcheck.Must(a.t, cmd.Start())

	go func() {
		defer close(p.exited)
		if err := cmd.Wait(); err != nil {
			_, _ = fmt.Fprintf(&a.stderr, "--- %v: %v\n", args, err) // Writing to a Log never fails.
		}
	}()
	a.t.Cleanup(p.stop)
	return p
}

func (a *clientApp) startWorkers() {
	for _, args := range a.client.workers {
		a.workers = append(a.workers, a.start(args, ""))
	}
}

func (a *clientApp) stopWorkers() {
	for _, worker := range a.workers {
		worker.stop()
	}
	a.workers = nil
}

// await waits for a condition, and keeps the client running meanwhile.
func (a *clientApp) await(what string, holds func() bool) {
	a.t.Helper()
	testcheck.Eventually(a.t, clientTimeout, what, func() bool {
		a.superviseWorkers(what)
		a.sendUnconfirmed()
		return holds()
	})
}

func (a *clientApp) superviseWorkers(awaited string) {
	for i, worker := range a.workers {
		if !worker.hasExited() {
			continue
		}
		if !a.restartsWorkers {
			a.t.Fatalf("a worker has exited while the test waited until %s", awaited)
		}
		a.workers[i] = a.start(a.client.workers[i], "")
	}
}

// sendUnconfirmed starts a sender for the jobs that are not yet confirmed, unless a sender is running.
func (a *clientApp) sendUnconfirmed() {
	if a.sender != nil && !a.sender.hasExited() {
		return
	}

	var input strings.Builder
	for _, job := range a.lacking("sent") {
		input.WriteString(job.name + " " + job.group + "\n")
	}
	if input.Len() > 0 {
		a.sender = a.start(a.client.sender, input.String())
	}
}

func (a *clientApp) newJob(kind, group string) clientJob {
	a.lastNumber++
	return clientJob{name: fmt.Sprintf("%04d-%s", a.lastNumber, kind), group: group}
}

// orderedJobs returns jobs for the FIFO queue, whose groups take turns.
func (a *clientApp) orderedJobs(count int) (jobs []clientJob) {
	for i := range count {
		jobs = append(jobs, a.newJob(ordinaryJob, groupName(i%clientGroups)))
	}
	return jobs
}

// ordinaryJobs returns jobs for the two queues in turn.
func (a *clientApp) ordinaryJobs(perQueue int) (jobs []clientJob) {
	for _, ordered := range a.orderedJobs(perQueue) {
		jobs = append(jobs, ordered, a.newJob(ordinaryJob, ""))
	}
	return jobs
}

// submit adds jobs to those that the client must send.
func (a *clientApp) submit(jobs ...clientJob) { a.submitted = append(a.submitted, jobs...) }

// count returns how often the client has printed an event of a job.
func (a *clientApp) count(event string, job clientJob) int {
	return strings.Count(a.stdout.String(), event+" "+job.name)
}

// lacking returns the submitted jobs for which the client has not printed an event.
func (a *clientApp) lacking(event string) []clientJob {
	return slices.DeleteFunc(slices.Clone(a.submitted), func(job clientJob) bool { return a.count(event, job) > 0 })
}

func (a *clientApp) awaitConfirmations() {
	a.t.Helper()
	a.await("all jobs are confirmed", func() bool { return len(a.lacking("sent")) == 0 })
}

// finishJobs waits until every job is done that can succeed, and checks the order of the FIFO jobs.
func (a *clientApp) finishJobs(step string) {
	a.t.Helper()
	a.awaitConfirmations()

	canSucceed := func(job clientJob) bool { return !job.is(poisonJob) }
	a.await("all jobs are done after "+step, func() bool { return !slices.ContainsFunc(a.lacking("done"), canSucceed) })

	previous := map[string]clientJob{}
	for _, job := range a.submitted {
		if earlier, exists := previous[job.group]; exists && job.group != "" && a.hasOvertaken(job, earlier) {
			a.t.Fatalf("after %s, %s of %s has started before %s has ended", step, job.name, job.group, earlier.name)
		}
		previous[job.group] = job
	}
}

// hasOvertaken reports whether a job has started before an earlier one has ended. A job ends when it first succeeds, or
// with its last attempt if it always fails.
func (a *clientApp) hasOvertaken(job, earlier clientJob) bool {
	output := a.stdout.String()
	end := strings.Index(output, "done "+earlier.name)
	if earlier.is(poisonJob) {
		end = strings.LastIndex(output, "started "+earlier.name)
	}

	return strings.Index(output, "started "+job.name) < end
}
