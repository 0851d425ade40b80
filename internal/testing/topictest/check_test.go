package topictest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// TestFailuresHideNothing runs tests that fail in every way. They run in a child process, so that this test can pass.
func TestFailuresHideNothing(t *testing.T) {
	const inChild = "TOPICTEST_FAILURES"
	if os.Getenv(inChild) != "" {
		runFailures(t)
		return
	}
	child := exec.Command(os.Args[0], "-test.v", "-test.timeout=1m", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), inChild+"=1")
	out, err := child.CombinedOutput()
	if err == nil {
		t.Error("the failing tests exit with status 0")
	}
	for _, want := range []string{
		"--- FAIL: " + t.Name() + "/error ",
		"--- FAIL: " + t.Name() + "/fatal ",
		"--- FAIL: " + t.Name() + "/panic ",
		"the test panicked: no consumers",
		"--- FAIL: " + t.Name() + "/hang ",
		"the test did not return",
		"--- SKIP: " + t.Name() + "/skip ",
		"not tried: no quota",
		"--- PASS: " + t.Name() + "/last ",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

func runFailures(t *testing.T) {
	t.Helper()
	for _, b := range []behaviour{
		{"error", func(s *subject) { s.Error("wrong status") }},
		{"fatal", func(s *subject) { s.Fatal("no session") }},
		{"panic", func(*subject) { panic("no consumers") }},
		{"hang", func(*subject) { select {} }},
		{"skip", func(s *subject) { s.notTried("no quota") }},
		{"last", func(*subject) {}},
	} {
		limit := waitLimit
		if b.name == "hang" {
			limit = 10 * time.Millisecond
		}
		t.Run(b.name, func(t *testing.T) { b.check(t, Target{}, limit) })
	}
}
