//go:build e2e

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// manualAddress is the default SQS address, which the test replaces with that of its own server.
const manualAddress = "127.0.0.1:9324"

// manualAdminAddress is the default admin address, which the test replaces in the same way.
const manualAdminAddress = "127.0.0.1:9325"

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")
	printed   = regexp.MustCompile(`(?m)# prints: (.*)$`)
)

// TestGettingStarted runs the commands of docs/getting-started.md, docs/queues.md and the README's example, and
// checks the output that their "# prints:" comments promise. It always runs them with the stand-in
// in testdata/aws, and also with the AWS CLI if that is installed. The stand-in lacks the commands of docs/sns.md.
func TestGettingStarted(t *testing.T) {
	t.Parallel()
	sqsload := buildTool(t, "sqsload")

	t.Run("stand-in", func(t *testing.T) {
		t.Parallel()
		standIn := filepath.Join(t.TempDir(), "aws")
		buildStandIn(t, standIn)

		followTutorial(t, standIn, sqsload)
		followReadme(t, standIn)
	})

	t.Run("cli", func(t *testing.T) {
		t.Parallel()
		cli, err := exec.LookPath("aws")
		if err != nil {
			t.Skip("the AWS CLI is not installed")
		}

		t.Run("tutorial", func(t *testing.T) {
			skipUnlessCLIHas(t, cli, "sqs start-message-move-task")
			followTutorial(t, cli, sqsload)
		})
		t.Run("README", func(t *testing.T) { followReadme(t, cli) })
		t.Run("SNS", func(t *testing.T) { followSNSPage(t, cli) })
	})
}

func followTutorial(t *testing.T, aws, sqsload string) {
	user := newTerminal(t, aws)
	user.install("sqsload", sqsload, "--duration=1s", "--warmup=0s") // The page's load lasts too long for a test.

	// The second page continues in the terminal of the first.
	user.follow(append(codeBlocks(t, "../docs/getting-started.md"), codeBlocks(t, "../docs/queues.md")...))
	if user.checked == 0 {
		t.Error("the page promises no output")
	}
}

func followReadme(t *testing.T, aws string) {
	user := newTerminal(t, aws)
	user.serve("sqsgate serve")

	for _, block := range codeBlocks(t, "../README.md") {
		switch {
		case strings.Contains(block.text, pipelineCommand):
			user.runPipeline(block.text)
		case strings.Contains(block.text, "aws --endpoint-url"):
			user.run(block.text)
		}
	}
	if user.checked == 0 {
		t.Error("the README has no example that promises output")
	}
}

// followSNSPage runs the commands of docs/sns.md as one script, because later blocks use the variables of earlier ones.
func followSNSPage(t *testing.T, aws string) {
	tutorial := codeBlocks(t, "../docs/getting-started.md")
	script := tutorial[slices.IndexFunc(tutorial, pageBlock.isSetup)].text
	script += "sqs create-queue --queue-name orders/updates\n" // The page assumes that this YDB topic exists.

	for _, block := range codeBlocks(t, "../docs/sns.md") {
		if block.language == "sh" || block.language == "console" {
			script += strings.TrimPrefix(block.text, "$ ")
		}
	}

	user := newTerminal(t, aws)
	user.serve("sqsgate serve")
	user.run(script)
	if user.checked == 0 {
		t.Error("the page promises no output")
	}
}

// skipUnlessCLIHas skips the test if an AWS CLI is too old for a command. It sends no request.
func skipUnlessCLIHas(t *testing.T, cli, command string) {
	t.Helper()
	script := newTerminal(t, cli).prelude + "aws " + command + " --generate-cli-skeleton"
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script).CombinedOutput()
	if err == nil {
		return
	}

	if !strings.Contains(strings.ToLower(string(out)), "invalid choice") {
		t.Fatalf("checking for the command %q: %v\n%s", command, err, out)
	}
	t.Skipf("%s is too old for the command %q", cli, command)
}

// buildStandIn builds the stand-in for the AWS CLI as the program at path.
func buildStandIn(t *testing.T, path string) {
	t.Helper()
	if out, err := exec.Command("go", "build", "-o", path, "./testdata/aws").CombinedOutput(); err != nil {
		t.Fatalf("building the stand-in for the AWS CLI: %v\n%s", err, out)
	}
}

type pageBlock struct{ language, text string }

// isSetup reports whether the block defines variables and functions for the blocks that follow.
func (b pageBlock) isSetup() bool { return strings.HasPrefix(b.text, "export ") }

func codeBlocks(t *testing.T, page string) []pageBlock {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	var blocks []pageBlock
	for _, match := range codeBlock.FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, pageBlock{language: match[1], text: match[2]})
	}
	return blocks
}

// terminal is a reader's working directory and server.
type terminal struct {
	t       *testing.T
	dir     string
	prelude string // shell commands that precede every block
	server  *proc
	log     tail
	checked int // number of "# prints:" comments checked
}

func newTerminal(t *testing.T, aws string) *terminal {
	t.Helper()
	sqsgate, err := filepath.Abs(binary)
	if err != nil {
		t.Fatal(err)
	}
	u := &terminal{t: t, dir: t.TempDir()}
	u.install("aws", aws)
	u.install("sqsgate", sqsgate)

	// The CLI and curl must not use the developer's proxy or ~/.curlrc. The go command may need that proxy for other hosts.
	u.prelude = "set -eu -o pipefail\ncd " + shellQuote(u.dir) + `
unset ${!SQSGATE_@}
export PATH="$PWD:$PATH" TMPDIR="$PWD" CURL_HOME="$PWD"
export no_proxy="127.0.0.1,localhost,${no_proxy:-}"
: >.curlrc
`

	t.Cleanup(func() {
		if u.server != nil {
			u.server.kill()
		}
		if t.Failed() {
			t.Logf("gateway log:\n%s", &u.log)
		}
	})
	return u
}

// install puts a program on the terminal's PATH. The flags are appended to those of each command.
func (u *terminal) install(name, program string, flags ...string) {
	u.t.Helper()
	script := "#!/bin/sh\nexec " + shellQuote(program) + ` "$@" ` + strings.Join(flags, " ") + "\n"
	if err := os.WriteFile(filepath.Join(u.dir, name), []byte(script), 0o755); err != nil {
		u.t.Fatal(err)
	}
}

func shellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// follow does what the page tells its reader to do with each block.
func (u *terminal) follow(blocks []pageBlock) {
	u.t.Helper()
	var setup string
	for _, block := range blocks {
		switch {
		case block.language == "yaml":
			if err := os.WriteFile(filepath.Join(u.dir, "sqsgate.yaml"), []byte(block.text), 0o600); err != nil {
				u.t.Fatal(err)
			}
		case block.language != "sh":
			u.t.Fatalf("cannot run a block of %s", block.language)
		case strings.HasPrefix(block.text, "sqsgate serve"):
			u.serve(strings.TrimSpace(block.text))
		case block.isSetup():
			setup += block.text
		default:
			u.run(setup + block.text)
		}
	}
}

// serve stops the running server, if any, and starts the command on free ports.
func (u *terminal) serve(command string) {
	u.t.Helper()
	if u.server != nil {
		if err := u.server.stop(); err != nil {
			u.t.Fatal(err)
		}
	}
	server, err := launchCommand(u.t, "gateway", &u.log, "bash", "-c", u.prelude+"exec "+command+` "$@"`, "bash",
		"--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--topic-listen", "127.0.0.1:0")
	if err != nil {
		u.t.Fatalf("%s: %v", command, err)
	}
	u.server = server
}

// run executes a script and checks that it prints the promised lines in order.
func (u *terminal) run(script string) {
	u.t.Helper()
	if u.server == nil {
		u.t.Fatalf("no server was started before:\n%s", script)
	}
	ctx, cancel := context.WithTimeout(u.t.Context(), 3*time.Minute)
	defer cancel()
	admin := "export SQSGATE_ADMIN=http://" + u.server.addr.Admin + "\n"
	addresses := strings.NewReplacer(manualAddress, u.server.addr.SQS, manualAdminAddress, u.server.addr.Admin)
	cmd := exec.CommandContext(ctx, "bash", "-c", u.prelude+admin+addresses.Replace(script))
	killGroupOnCancel(cmd) // A script can start a server of its own.
	cmd.Stderr = &u.log
	out, err := cmd.Output()
	if err != nil {
		u.t.Fatalf("%v:\n%s\noutput:\n%s", err, script, out)
	}
	lines := strings.Split(strings.ReplaceAll(string(out), "\t", " "), "\n")
	for _, match := range printed.FindAllStringSubmatch(script, -1) {
		i := slices.Index(lines, match[1])
		if i < 0 {
			u.t.Fatalf("%q was not printed by:\n%s\noutput:\n%s", match[1], script, out)
		}
		lines = lines[i+1:]
		u.checked++
	}
}
