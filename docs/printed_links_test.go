package docs

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// releasedLinks appear in the help, errors, logs, metrics, console, alerts and installed files of the releases,
// which cannot be changed any more.
var releasedLinks = []string{
	"README.md",
	"benchmarks.md",
	"cluster-test.md",
	"compatibility.md",
	"configuration.md",
	"console.md",
	"deployment.md",
	"existing-topics.md",
	"getting-started.md",
	"getting-started.md#use-sqsgate-in-ci",
	"go-worker.md",
	"guarantees.md",
	"high-availability.md#secret",
	"high-availability.md#spread-a-busy-queue",
	"limits.md",
	"limits.md#deduplication-ids",
	"limits.md#how-far-a-queue-looks-ahead",
	"limits.md#reads-of-backlogs",
	"load-testing.md",
	"metrics.md#sns-subscriptions",
	"migrating.md",
	"migrating.md#from-ydbs-own-sqs",
	"monitoring.md#alerts-for-outages",
	"monitoring.md#health",
	"monitoring.md#topic-api-readers",
	"monitoring.md#with-many-queues",
	"operations.md",
	"operations.md#a-full-disk",
	"operations.md#memory-and-cpu",
	"operations.md#resize-the-volume",
	"operations.md#size-the-disk",
	"policies.md#enforce-policies",
	"queues.md",
	"queues.md#attributes",
	"queues.md#splits",
	"readers.md#readers-that-store-their-positions",
	"runbooks.md#a-poison-message",
	"runbooks.md#a-reader-is-stuck",
	"security-reference.md#proxies",
	"security.md",
	"security.md#renew-a-certificate",
	"sns.md",
	"sns.md#allow-the-delivery",
	"sns.md#keep-undeliverable-messages",
	"topic-api.md",
	"topic-api.md#bodies",
	"topic-api.md#choosing-a-partition",
	"topic-api.md#fifo-queues",
	"topic-api.md#run-a-mixed-pipeline",
	"topic-api.md#send-with-sqs-read-with-the-topic-api",
	"troubleshooting.md#a-backlog-nears-its-retention-period",
	"troubleshooting.md#backlogs-are-read-slowly",
	"troubleshooting.md#daily-incidents",
	"troubleshooting.md#messages-arrive-twice",
	"troubleshooting.md#messages-do-not-arrive-or-do-not-move",
	"troubleshooting.md#no-worker-receives",
	"troubleshooting.md#serviceunavailable",
	"troubleshooting.md#the-gateway-cannot-use-the-cluster",
	"troubleshooting.md#the-log-says-that-commits-are-stalled",
	"troubleshooting.md#the-process-exits",
	"troubleshooting.md#throttling",
	"upgrading.md",
	"upgrading.md#downgrading",
	"ydb-connection.md",
	"ydb.md",
	"ydb.md#clocks",
	"ydb.md#cluster-test",
	"ydb.md#producer-ids",
	"ydb.md#versions",
}

func TestReleasedLinks(t *testing.T) {
	known := anchorCache{}
	for _, link := range releasedLinks {
		if !inManual(t, link, known) {
			t.Errorf("a release links to %s, which does not exist", link)
		}
	}
}

// Every page and heading that the code, the scripts and the deployment files name exists.
func TestLinksInCode(t *testing.T) {
	link := regexp.MustCompile(`\bdocs/((?:adr/)?[\w-]+\.md(?:#[\w-]+)?)`)
	known := anchorCache{}

	for _, extension := range []string{".go", ".html", ".json", ".sh", ".yaml"} {
		for _, file := range sourceFiles(t, extension) {
			for line := range strings.Lines(read(t, file)) {
				if !strings.Contains(line, "docs/") { // The pattern is too slow for every line.
					continue
				}

				for _, match := range link.FindAllStringSubmatch(line, -1) {
					if !inManual(t, match[1], known) {
						t.Errorf("%s: broken link to %s", file, match[0])
					}
				}
			}
		}
	}
}

func inManual(t *testing.T, link string, known anchorCache) bool {
	t.Helper()
	page, anchor, _ := strings.Cut(link, "#")
	if _, err := os.Stat(page); err != nil {
		return false
	}

	return anchor == "" || known.has(t, page, anchor)
}
