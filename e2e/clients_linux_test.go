//go:build e2e

package e2e

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testcheck"
	"sqsgate/internal/testport"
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
		workers:  [][]string{{debianPython, "-m", "celery", "--app", "tasks", "worker", "--queues", "jobs,jobs.fifo", "--concurrency", "1"}},
	},
	{
		name: "symfony",
		packages: "php-cli php-curl php-xml php-symfony-amazon-sqs-messenger php-symfony-console " +
			"php-symfony-framework-bundle php-symfony-http-client php-symfony-yaml",
		probe:   []string{"php", "autoload.php"},
		sender:  []string{"php", "console.php", "app:send"},
		workers: [][]string{{"php", "console.php", "messenger:consume", "standard", "fifo"}},
	},
}

// clientQueues continues a configuration file's list of queues. Celery creates a queue that it cannot find with a
// visibility timeout of its own, and exits if the queue has another. The FIFO queue's timeout is the longer one,
// because a late delete fails there, which ends a worker.
const clientQueues = `
  - name: jobs
    attributes:
      VisibilityTimeout: 3
      RedrivePolicy: {deadLetterTargetArn: "arn:aws:sqs:us-east-1:000000000000:dead", maxReceiveCount: 3}
  - name: jobs.fifo
    attributes:
      VisibilityTimeout: 10
  - name: dead
`

// TestRealClients runs the applications in testdata/clients. No confirmed job may be lost, and the jobs of a FIFO group
// must start in order. These are not faults of the server, so the test allows them:
//
//   - A job runs more than once.
//   - A worker exits while the gateway is down.
//   - A send fails.
//   - A FIFO job loses its place when it is retried, because Celery and Symfony send a new message. No FIFO job fails here.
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
	app.finishJobs("the start")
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
	flaky := app.newJob(flakyJob, "")
	poison := app.newJob(poisonJob, "")
	app.submit(poison, flaky)
	app.submit(app.ordinaryJobs(5)...)
	app.finishJobs("the retries")

	dead := existingQueue(c.t, c.Deployment, "dead")
	app.await("the dead-letter queue has "+poison.name, func() bool {
		letters := dead.Receive(1, 1)
		return len(letters) > 0 && carriesJob(aws.ToString(letters[0].Body), poison)
	})

	for _, job := range []clientJob{flaky, poison} {
		if runs := app.count("started", job); runs < 2 {
			c.t.Errorf("%s has run %d times, want a retry", job.name, runs)
		}
	}
}

// carriesJob reports whether a message body contains a job's name. Celery encodes its bodies as base64.
func carriesJob(body string, job clientJob) bool {
	if decoded, err := base64.StdEncoding.DecodeString(body); err == nil {
		body = string(decoded)
	}
	return strings.Contains(body, job.name)
}

// splitWithBacklog leaves jobs of every FIFO group both in a split partition and in its descendants.
func (c *clientCluster) splitWithBacklog(app *clientApp) {
	awaitEmptyQueues(c.Deployment, app)
	app.stopWorkers()
	app.submit(app.orderedJobs(15)...)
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
	app.finishJobs("the split")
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
	app.finishJobs("the crash")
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

func awaitEmptyQueues(d *Deployment, app *clientApp) {
	for _, name := range []string{"jobs", "jobs.fifo"} {
		q := existingQueue(app.t, d, name)
		app.await("the queue "+name+" is empty", func() bool { return isEmpty(q) })
	}
}
