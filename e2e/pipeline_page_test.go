//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// TestPipelineWalkThrough follows docs/pipeline.md, up to the reader's own service. Only the addresses and the
// server's profile differ from the page.
func TestPipelineWalkThrough(t *testing.T) {
	t.Parallel()
	boto3 := realClients[slices.IndexFunc(realClients, func(c realClient) bool { return c.name == "boto3" })]
	boto3.skipUnlessInstalled(t)

	// The terminal limits the time of each command, so compile first.
	if out, err := exec.CommandContext(t.Context(), "go", "-C", "../examples", "build", "-o", os.DevNull, "./shop").CombinedOutput(); err != nil {
		t.Fatalf("building the example: %v\n%s", err, out)
	}

	for _, profile := range []string{"", "cloud", "25.1", "26.1"} {
		t.Run("profile="+profile, func(t *testing.T) {
			t.Parallel()
			followPipelinePage(t, profile)
		})
	}
}

func followPipelinePage(t *testing.T, profile string) {
	user := newTerminal(t, "false") // The page needs no AWS CLI.
	user.install("python3", debianPython)
	examples, err := filepath.Abs("../examples")
	testcheck.Must(t, err)
	testcheck.Must(t, os.Symlink(examples, filepath.Join(user.dir, "examples")))

	page, err := os.ReadFile("../docs/pipeline.md")
	testcheck.Must(t, err)
	section, _, _ := strings.Cut(string(page), "\n## Write your own service\n")

	var worker string
	saveWorker := func() {
		text := strings.ReplaceAll(worker, manualAddress, user.server.addr.SQS)
		testcheck.Must(t, os.WriteFile(filepath.Join(user.dir, "worker.py"), []byte(text), 0o600))
	}

	for _, match := range codeBlock.FindAllStringSubmatch(section, -1) {
		block := pageBlock{language: match[1], text: match[2]}
		if user.server != nil {
			block.text = strings.ReplaceAll(block.text, "run ./shop", "run ./shop -ydb grpc://"+user.server.addr.Topic+"/local")
		}

		switch {
		case block.language == "go": // A test in package docs checks that the example has this code.
		case block.language == "python":
			worker = block.text
			saveWorker()
		case strings.Contains(block.text, "sqsgate serve"):
			user.serve("env " + strings.TrimSpace(block.text) + " --topicd-profile=" + profile)
			saveWorker() // The server has a new port.
		case block.isSetup():
			export, commands, _ := strings.Cut(block.text, "\n")
			user.prelude += export + "\n"
			user.run(commands)
		default:
			user.follow([]pageBlock{block})
		}
	}

	if want := strings.Count(section, "# prints: "); user.checked != want || want == 0 {
		t.Errorf("%d lines of output were checked, want %d", user.checked, want)
	}
}
