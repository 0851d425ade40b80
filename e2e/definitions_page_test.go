//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
)

// The tests replace these addresses of the manual with their own.
const (
	manualDatabase = "grpcs://ydb.example.com:2135/eu/prod"
	manualScratch  = "grpcs://ydb.example.com:2135/eu/scratch"
	manualGateway  = "gw1:9324"
)

// securedSettings have the key of the tests' clients, and one with only the actions that the manual lists for saving.
const securedSettings = `
admin_token: ` + harnessToken + `
auth:
  mode: sigv4
  policies: enforce
  keys:
    - {access_key_id: test, secret: test}
    - access_key_id: saver
      secret: test
      actions: [ListQueues, GetQueueAttributes, ListQueueTags, "sns:ListTopics", "sns:GetTopicAttributes",
        "sns:ListTagsForResource", "sns:ListSubscriptionsByTopic", "sns:GetSubscriptionAttributes"]
`

// writeSettings writes sqsgate.yaml, and returns the flags that name it.
func writeSettings(t *testing.T, dir, settings string) []string {
	t.Helper()
	path := filepath.Join(dir, "sqsgate.yaml")
	testcheck.Must(t, os.WriteFile(path, []byte(settings), 0o600))
	return []string{"--config", path}
}

// saveAs saves the definitions as the manual says, and copies the dated file.
func (u *terminal) saveAs(file string) {
	u.t.Helper()
	u.run("export AWS_ACCESS_KEY_ID=saver AWS_SECRET_ACCESS_KEY=test\n" + sectionCommands(u.t, "operations.md", "Save the definitions", 1)[0])
	u.run("cp definitions-2*Z.yaml " + file)
}

func wantSignaturesRequired(t *testing.T, d *Deployment) {
	t.Helper()
	unsigned := d.SQS(t, func(o *sqs.Options) { o.Credentials = aws.AnonymousCredentials{} })
	_, err := unsigned.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("jobs"), MessageBody: new("unsigned")})
	if err == nil || !strings.Contains(err.Error(), "MissingAuthenticationToken") {
		t.Errorf("an unsigned send got the error %v", err)
	}
}

// sectionCommands returns the shell blocks between a heading and the next one.
func sectionCommands(t *testing.T, page, title string, count int) []string {
	t.Helper()
	text := succeed(os.ReadFile("../docs/" + page))(t)
	_, section, _ := strings.Cut(string(text), "# "+title+"\n")
	section, _, _ = strings.Cut(section, "\n#")

	var blocks []string
	for _, match := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, strings.TrimSpace(match[1]))
	}
	if len(blocks) != count {
		t.Fatalf("%q has %d blocks of commands, but the test runs %d", title, len(blocks), count)
	}
	return blocks
}

// newImportTerminal returns a terminal that has sqsimport, and whose default address is that of d.
func newImportTerminal(t *testing.T, d *Deployment) *terminal {
	t.Helper()
	u := newTerminal(t, "false") // The commands need no AWS CLI.
	u.server = d.member(0)

	if _, err := os.Stat(filepath.Join(filepath.Dir(binary), "sqsimport")); err != nil {
		if out, err := exec.Command("go", "build", "-o", u.dir, "sqsgate/cmd/sqsimport").CombinedOutput(); err != nil {
			t.Fatalf("building sqsimport: %v\n%s", err, out)
		}
	}
	return u
}

// newEmptyDatabase starts a topic server without a gateway.
func newEmptyDatabase(t *testing.T) *Deployment {
	t.Helper()
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own")
	}

	d := &Deployment{t: t, split: true, topics: profileFlags(), dataDir: filepath.Join(t.TempDir(), "data")}
	t.Cleanup(d.Kill)
	d.StartTopicd()
	return d
}

// serveOn runs a command of the manual as the only gateway of a database.
func (u *terminal) serveOn(d *Deployment, command string) {
	u.t.Helper()
	if !strings.Contains(command, manualDatabase) {
		u.t.Fatalf("%q does not name the database %s", command, manualDatabase)
	}
	d.stopGateways(u.t)

	script := u.prelude + "exec " + strings.ReplaceAll(command, manualDatabase, d.TopicDSN()) + ` "$@"`
	gateway, err := launchCommand(u.t, "gateway", &u.log, "bash", "-c", script, "bash", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0")
	testcheck.Must(u.t, err)
	d.set(&d.gateway, gateway)
}

func (d *Deployment) stopGateways(t *testing.T) {
	t.Helper()
	for _, p := range append(d.takeOthers(), d.proc(&d.gateway)) {
		if p != nil {
			testcheck.Must(t, p.stopWithin(handOffTimeout))
		}
	}
	d.set(&d.gateway, nil)
}

func existingQueue(t *testing.T, d *Deployment, name string) *Queue {
	t.Helper()
	found := succeed(d.SQS(t).GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &name}))(t)
	return &Queue{Actions: d.Actions(t, jsonProtocol), t: t, URL: found.QueueUrl}
}

// createFeed creates another application's topic, which has these consumers.
func createFeed(t *testing.T, d *Deployment, consumers ...topictypes.Consumer) {
	t.Helper()
	testcheck.Must(t, d.YDB(t).Topic().Create(t.Context(), "feed",
		topicoptions.CreateWithRetentionPeriod(5*time.Hour), topicoptions.CreateWithConsumer(consumers...)))
}

func dropFeedConsumer(t *testing.T, d *Deployment) {
	t.Helper()
	testcheck.Must(t, d.YDB(t).Topic().Alter(t.Context(), "feed", topicoptions.AlterWithDropConsumers("audit.fifo")))
}

// defineShop creates the definitions that wantShop checks, and a backlog in orders.fifo.
func defineShop(t *testing.T, d *Deployment) {
	t.Helper()
	a := d.Actions(t, jsonProtocol)
	createFeed(t, d)
	a.Create(t, "feed@audit.fifo")

	const policy = `{"Statement":[{"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage","Resource":"*"}]}`
	jobs := a.Create(t, "jobs", attributes{"Policy": policy, "YdbShards": "2", "YdbMinActivePartitions": "8"})
	createSNSTopic(t, d.SNS(t), "events", nil).subscribe(jobs, attributes{"RawMessageDelivery": "true"})

	orders := a.Create(t, "orders.fifo", attributes{"VisibilityTimeout": "300"})
	for _, body := range []string{"0/0", "0/1", "0/2"} {
		orders.Send(body, inGroup("0", body))
	}
}

// wantShop checks the definitions of defineShop on a database, whose default retention is a day.
func wantShop(t *testing.T, d *Deployment) {
	t.Helper()
	for name, want := range map[string]map[string]string{
		"jobs":            {"YdbShards": "2", "YdbMinActivePartitions": "8"},
		"orders.fifo":     {"VisibilityTimeout": "300"},
		"feed@audit.fifo": {"FifoQueue": "true", "YdbTopicRetentionSeconds": "18000"},
	} {
		in := &sqs.GetQueueAttributesInput{QueueUrl: existingQueue(t, d, name).URL}
		for key := range want {
			in.AttributeNames = append(in.AttributeNames, types.QueueAttributeName(key))
		}
		wantEqual(t, "attributes of "+name, succeed(d.SQS(t).GetQueueAttributes(t.Context(), in))(t).Attributes, want)
	}
	if period := succeed(d.YDB(t).Topic().Describe(t.Context(), "jobs"))(t).RetentionPeriod; period < 24*time.Hour {
		t.Errorf("the topic of jobs has a retention of %v", period)
	}

	succeed(d.SNS(t).Publish(t.Context(), &sns.PublishInput{TopicArn: new("arn:aws:sns:us-east-1:000000000000:events"), Message: new("published")}))(t)
	wantEqual(t, "delivery", *existingQueue(t, d, "jobs").ReceiveOne().Body, "published")
}

func TestManualRecreatesADeployment(t *testing.T) {
	t.Parallel()
	lost, restored := newEmptyDatabase(t), newEmptyDatabase(t)
	lost.flags = writeSettings(t, t.TempDir(), securedSettings)
	lost.StartGateway()
	defineShop(t, lost)

	u := newImportTerminal(t, lost)
	writeSettings(t, u.dir, securedSettings+"queues: [{name: jobs}]\n") // The bare name must not discard the saved Policy.
	u.saveAs("definitions.yaml")
	wantSignaturesRequired(t, lost)
	lost.Kill()

	createFeed(t, restored, topictypes.Consumer{Name: "audit.fifo"}) // as from a dump
	dropFeedConsumer(t, restored)
	command := sectionCommands(t, "operations.md", "Recreate a deployment", 1)[0]
	u.serveOn(restored, command)
	wantSignaturesRequired(t, restored)
	restored.awaitReady(t)

	usual, _, _ := strings.Cut(command, " --definitions")
	u.serveOn(restored, usual)
	wantSignaturesRequired(t, restored)
	wantShop(t, restored)
}

func TestManualMovesFromTheEmbeddedServer(t *testing.T) {
	t.Parallel()
	commands := sectionCommands(t, "migrating.md", "From the embedded server to YDB", 4)
	from := newDeployment(t, embedded, writeSettings(t, t.TempDir(), securedSettings+"topicd: {anonymous: true}\n")...)
	scratch, to := newEmptyDatabase(t), newEmptyDatabase(t)
	defineShop(t, from)

	u := newImportTerminal(t, from)
	writeSettings(t, u.dir, securedSettings)
	u.saveAs("rehearsal.yaml")
	createFeed(t, scratch)
	u.serveOn(scratch, strings.ReplaceAll(commands[0], manualScratch, manualDatabase))
	wantSignaturesRequired(t, scratch)
	wantShop(t, scratch)
	scratch.Kill()

	createFeed(t, to)
	u.serveOn(to, commands[1])
	wantSignaturesRequired(t, to)

	if !strings.Contains(commands[2], manualGateway) {
		t.Fatalf("%q does not name the gateway %s", commands[2], manualGateway)
	}
	const keys = `printf '[target]\naws_access_key_id=test\naws_secret_access_key=test\n' > profiles
export AWS_SHARED_CREDENTIALS_FILE=profiles AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test
`
	u.run(keys + strings.ReplaceAll(commands[2], manualGateway, to.addresses().SQS))
	wantSignaturesRequired(t, from)
	wantSignaturesRequired(t, to)

	u.serveOn(to, commands[3])
	wantSignaturesRequired(t, to)
	wantShop(t, to)
	wantPublished(t, existingQueue(t, to, "orders.fifo"), []int{3}, 1)
	existingQueue(t, from, "orders.fifo").WantNone(0)
}
