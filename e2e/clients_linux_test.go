//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testport"
	"sqsgate/topicd"
)

// debianPython sees Debian's packages, which another Python on the PATH may not.
const debianPython = "/usr/bin/python3"

var realClients = []realClient{
	{
		name:     "boto3",
		packages: "python3-boto3",
		probe:    []string{debianPython, "-c", "import boto3"},
		sender:   []string{debianPython, "send.py"},
		workers:  [][]string{{debianPython, "worker.py", "jobs"}, {debianPython, "worker.py", "jobs.fifo"}},
	},
	{
		name:     "celery",
		packages: "python3-celery python3-boto3 python3-pycurl",
		probe:    []string{debianPython, "-c", "import celery, boto3, pycurl"},
		sender:   []string{debianPython, "send.py"},
		workers: [][]string{
			{debianPython, "-m", "celery", "--app", "tasks", "worker", "--concurrency", "1", "--queues", "jobs"},
			{debianPython, "-m", "celery", "--app", "tasks", "worker", "--concurrency", "1", "--queues", "jobs.fifo"},
		},
	},
	{
		name: "symfony",
		packages: "composer php-cli php-curl php-xml php-symfony-amazon-sqs-messenger php-symfony-console " +
			"php-symfony-framework-bundle php-symfony-http-client php-symfony-yaml",
		probe:   []string{"php", "autoload.php"},
		sender:  []string{"php", "console.php", "app:send"},
		workers: [][]string{{"php", "console.php", "messenger:consume", "standard"}, {"php", "console.php", "messenger:consume", "fifo"}},
	},
}

// clientQueues continues a configuration file's list of queues. Celery creates a queue that it cannot find with a
// visibility timeout of its own, and exits if the queue has another. The FIFO queue's timeout is the longer one,
// because a late delete fails there, which ends Symfony's worker.
const clientQueues = `
  - name: jobs
    attributes:
      VisibilityTimeout: 3
      RedrivePolicy: {deadLetterTargetArn: "arn:aws:sqs:us-east-1:000000000000:dead", maxReceiveCount: 3}
  - name: jobs.fifo
    attributes:
      VisibilityTimeout: 10
      RedrivePolicy: {deadLetterTargetArn: "arn:aws:sqs:us-east-1:000000000000:dead.fifo", maxReceiveCount: 3}
  - name: dead
  - name: dead.fifo
`

// TestRealClients runs the applications in testdata/clients. No confirmed job may be lost, and only a job that always
// fails may become a dead letter. A FIFO job must wait for the previous one of its group, also if that one fails.
// These are not faults of the server, so the test allows them:
//
//   - A job runs more than once.
//   - A worker exits while the gateway is down.
//   - A send fails.
//
// .ci/run looks for this test's name among the skipped ones.
func TestRealClients(t *testing.T) {
	t.Parallel()
	for _, client := range realClients {
		t.Run(client.name, func(t *testing.T) {
			t.Parallel()
			client.skipUnlessInstalled(t)

			t.Run("cluster", func(t *testing.T) {
				c := newClientCluster(t)
				app := newClientApp(t, client, c.listen)

				c.startTogether(app)
				c.retryAndDeadLetter(app)
				c.splitWithBacklog(app)
				c.crash(app)
			})

			// A gateway in front of a cluster rejects a reset.
			t.Run("reset", func(t *testing.T) { resetUnderWorkers(t, client) })

			// Symfony's worker needs a supervisor for this case.
			if client.name == "boto3" {
				t.Run("late jobs", func(t *testing.T) { outlastVisibilityTimeout(t, client) })
			}
		})
	}
}

// clientCluster is a gateway with declared queues, in front of a topic server that the test can pause. The gateway
// keeps its addresses across a restart.
type clientCluster struct {
	*Deployment
	t             *testing.T
	database      *relay
	config        string
	listen, admin string
	deadLetters   []string // the bodies that the test has received from the dead-letter queues
}

func newClientCluster(t *testing.T) *clientCluster {
	t.Helper()
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own: SQSGATE_E2E_YDB names a cluster")
	}

	// The profiles of earlier YDB versions do not split partitions on request. The latency and the unused queues keep the
	// client's queues pending for more than a second.
	d := &Deployment{split: true, topics: []string{"--topicd-profile", string(topicd.ProfileMain), clockOffset, "--topicd-latency=20ms"}}
	config := declareClientQueues(t, 10)

	d.attach(t)
	d.StartTopicd()
	return &clientCluster{
		Deployment: d, t: t, database: newRelay(t, d.addresses().Topic), config: config,
		listen: testport.Reserve(t), admin: testport.Reserve(t),
	}
}

// declareClientQueues writes a configuration file that has some unused queues before clientQueues, and returns its path.
func declareClientQueues(t *testing.T, unusedQueues int) string {
	t.Helper()
	text := []byte("queues:")
	for i := range unusedQueues {
		text = fmt.Appendf(text, "\n  - name: unused%d", i)
	}
	text = append(text, clientQueues...)

	path := filepath.Join(t.TempDir(), "sqsgate.yaml")
	testcheck.Must(t, os.WriteFile(path, text, 0o600))
	return path
}

// serve starts the gateway, and waits for its ready file. Any goroutine may call it.
func (c *clientCluster) serve() error {
	p, err := tryLaunch(c.t, "gateway", &c.gatewayLog, "serve", "--config", c.config, "--listen", c.listen, "--admin-listen", c.admin,
		"--ydb", "grpc://"+c.database.address+"/local", "--ydb-balancer", "single")
	c.set(&c.gateway, p)
	return err
}

// startTogether lets the database respond only once every process of the client waits for the gateway. Their first
// requests therefore meet queues that are declared but not yet created.
func (c *clientCluster) startTogether(app *clientApp) {
	resume := c.database.pause()
	var serveErr error
	started := make(chan struct{})
	go func() {
		defer close(started)
		serveErr = c.serve()
	}()
	c.t.Cleanup(func() {
		resume()
		<-started
	})
	c.awaitRequests(app, 0)

	app.startWorkers()
	app.submit(app.ordinaryJobs(2)...)
	c.awaitRequests(app, len(app.workers)+1)

	resume()
	<-started
	testcheck.Must(c.t, serveErr)
	c.finishJobs(app, "the start")
}

// awaitRequests waits until the gateway has opened its ports, and has at least count requests in flight.
func (c *clientCluster) awaitRequests(app *clientApp, count int) {
	app.await(fmt.Sprintf("the gateway has at least %d requests in flight", count), func() bool {
		inFlight, err := requestsInFlight(c.admin)
		return err == nil && inFlight >= count
	})
}

func requestsInFlight(admin string) (count int, err error) {
	response, err := (&http.Client{Timeout: readyTimeout}).Get("http://" + admin + "/metrics")
	if err != nil {
		return 0, err
	}
	defer func() { _ = response.Body.Close() }() // It was only read.

	metrics, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}

	_, value, _ := strings.Cut(string(metrics), "\nsqsgate_gateway_in_flight_requests ")
	_, err = fmt.Sscan(value, &count)
	return count, err
}

func (c *clientCluster) retryAndDeadLetter(app *clientApp) {
	app.submit(app.newJob(poisonJob, ""), app.newJob(flakyJob, ""))
	app.submit(app.ordinaryJobs(5)...)
	c.finishJobs(app, "the retries")
}

// splitWithBacklog leaves jobs of every FIFO group both in a split partition and in its descendants. Two groups begin
// with a job that fails, which a worker could receive together with its successors.
func (c *clientCluster) splitWithBacklog(app *clientApp) {
	app.stopWorkers()
	app.submit(app.newJob(recoverablePoisonJob, groupName(0)), app.newJob(flakyJob, groupName(1)))
	app.submit(app.orderedJobs(15)...)

	// An idle worker would get a failed job alone, as soon as it is visible again. This group keeps the worker busy.
	for range 70 {
		app.submit(app.newJob(ordinaryJob, "busy"))
	}
	app.awaitConfirmations()

	q := existingQueue(c.t, c.Deployment, "jobs.fifo")
	_, err := q.SetQueueAttributes(c.t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: q.URL, Attributes: attributes{"YdbMinActivePartitions": "4"}})
	testcheck.Must(c.t, err)
	db := c.YDB(c.t)
	app.await("one partition has split into two, and those into four", func() bool {
		return partitions(c.t.Context(), c.t, db, "jobs.fifo") == 1+2+4
	})

	app.submit(app.orderedJobs(15)...)
	app.awaitConfirmations()
	app.startWorkers()
	c.finishJobs(app, "the split")
}

// crash kills the gateway while the client sends and runs jobs.
func (c *clientCluster) crash(app *clientApp) {
	jobs := app.ordinaryJobs(20)
	app.submit(jobs...)
	app.await("half of the jobs are confirmed", func() bool { return app.count("sent", jobs[len(jobs)/2]) > 0 })

	c.KillGateway()
	app.restartsWorkers = true
	testcheck.Must(c.t, c.serve())

	app.submit(app.ordinaryJobs(5)...)
	c.finishJobs(app, "the crash")
}

// resetUnderWorkers resets a server twice. The workers must keep running.
func resetUnderWorkers(t *testing.T, client realClient) {
	d := inMemory(t, "--config", declareClientQueues(t, 0))
	app := newClientApp(t, client, d.addresses().SQS)
	app.startWorkers()
	app.submit(app.ordinaryJobs(3)...)
	app.finishJobs("the start")

	for range 2 {
		awaitEmptyQueues(d, app) // The reset would invalidate the receipt handle of a job that is not yet deleted.
		if status, body := d.askAdmin(t, http.MethodPost, "/api/reset", nil); status != http.StatusOK {
			t.Fatalf("the reset has status %d, want 200: %s", status, body)
		}

		app.submit(app.ordinaryJobs(3)...)
		app.finishJobs("a reset")
	}
}

// outlastVisibilityTimeout makes a successful and a failing FIFO job late. The worker must say which call has failed,
// and go on to the next job.
func outlastVisibilityTimeout(t *testing.T, client realClient) {
	d := inMemory(t, "--config", declareClientQueues(t, 0))
	q := existingQueue(t, d, "jobs.fifo")
	setVisibilityTimeout := func(seconds string) {
		_, err := q.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: q.URL, Attributes: attributes{"VisibilityTimeout": seconds}})
		testcheck.Must(t, err)
	}

	setVisibilityTimeout("0")
	app := newClientApp(t, client, d.addresses().SQS)
	app.submit(app.newJob(ordinaryJob, groupName(0)), app.newJob(poisonJob, groupName(0)))
	app.awaitConfirmations()
	app.startWorkers()
	awaitEmptyQueues(d, app)

	setVisibilityTimeout("10")
	app.submit(app.newJob(ordinaryJob, groupName(0)))
	app.finishJobs("the late jobs")

	for _, want := range []string{
		`the job is done, but was not deleted: .* DeleteMessage .* has expired`,
		`the retry was not rescheduled: .* ChangeMessageVisibility `,
	} {
		if !regexp.MustCompile(want).MatchString(app.stderr.String()) {
			t.Errorf("the worker's log does not match %q", want)
		}
	}
}

func awaitEmptyQueues(d *Deployment, app *clientApp) {
	for _, name := range []string{"jobs", "jobs.fifo"} {
		q := existingQueue(app.t, d, name)
		app.await("the queue "+name+" is empty", func() bool { return isEmpty(q) })
	}
}
