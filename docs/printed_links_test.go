package docs

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// releasedLinks appear in the help, errors, logs, metrics and deployment files of the releases, which cannot be
// changed any more.
var releasedLinks = []string{
	"CONFIG.md",
	"cluster-test.md",
	"configuration.md",
	"limits.md#deduplication-ids",
	"limits.md#how-far-a-queue-looks-ahead",
	"limits.md#reads-of-backlogs",
	"migrating.md#from-ydbs-own-sqs",
	"monitoring.md#health",
	"operations.md#memory-and-cpu",
	"operations.md#resize-the-volume",
	"operations.md#size-the-disk",
	"policies.md#enforce-policies",
	"queues.md",
	"topic-api.md#choosing-a-partition",
	"troubleshooting.md#backlogs-are-read-slowly",
	"troubleshooting.md#the-log-says-that-commits-are-stalled",
	"troubleshooting.md#throttling",
	"upgrading.md#downgrading",
	"ydb.md#clocks",
	"ydb.md#producer-ids",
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
