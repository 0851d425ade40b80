package main

import (
	"strings"
	"testing"
)

func TestSummarize(t *testing.T) {
	const events = `{"Action":"build-output","Output":"x.go:1: undefined\n"}
{"Action":"output","Package":"a","Test":"TestQuick","Output":"=== RUN   TestQuick\n"}
{"Action":"output","Package":"a","Test":"TestQuick","Output":"a log of a passing test\n"}
{"Action":"pass","Package":"a","Test":"TestQuick","Elapsed":0.5}
{"Action":"output","Package":"a","Test":"TestSlow/case","Output":"got 1, want 2\n"}
{"Action":"fail","Package":"a","Test":"TestSlow/case","Elapsed":2}
{"Action":"pass","Package":"a","Test":"TestSlow/case","Elapsed":1}
{"Action":"fail","Package":"a","Test":"TestSlow","Elapsed":3}
{"Action":"output","Package":"a","Test":"TestHangs","Output":"panic: test timed out\n"}
{"Action":"output","Package":"a","Output":"FAIL a\n"}
{"Action":"fail","Package":"a","Elapsed":9}
not an event
`
	var shown strings.Builder
	ended, _ := summarize(strings.NewReader(events), func(text string) { shown.WriteString(text) })
	if want := "x.go:1: undefined\ngot 1, want 2\npanic: test timed out\nFAIL a\nnot an event\n"; shown.String() != want {
		t.Errorf("showed %q, want %q", shown.String(), want)
	}
	if got, want := list(ended, false), "slowest tests:\n    3.00 s  a TestSlow\n    0.50 s  a TestQuick\n"; got != want {
		t.Errorf("listed %q, want %q", got, want)
	}
}

func TestEveryQuickTestAboveTheLimitIsListed(t *testing.T) {
	tests := []event{{Package: "a", Test: "TestAtTheLimit", Elapsed: 0.25}}
	for range listed + 1 {
		tests = append(tests, event{Package: "a", Test: "TestAbove", Elapsed: 0.26})
	}

	want := "16 quick tests took over 0.25 s:\n" + strings.Repeat("    0.26 s  a TestAbove\n", listed+1)
	if got := list(tests, true); got != want {
		t.Errorf("listed %q, want %q", got, want)
	}
}

func TestSkippedTestsAreListedWithTheirReasons(t *testing.T) {
	const events = `{"Action":"output","Package":"a","Test":"TestOld/case","Output":"    a_test.go:5: starting\n"}
{"Action":"output","Package":"a","Test":"TestOld/case","Output":"    a_test.go:7: the clone is shallow\n"}
{"Action":"output","Package":"a","Test":"TestLong","Output":"    a_test.go:9: long; run \u0060make test-long\u0060\n"}
{"Action":"output","Package":"a","Test":"TestOld/case","Output":"--- SKIP: TestOld/case (0.00s)\n"}
{"Action":"skip","Package":"a","Test":"TestOld/case"}
{"Action":"skip","Package":"a","Test":"TestLong"}
{"Action":"skip","Package":"a","Test":"TestSilent"}
{"Action":"skip","Package":"without/tests"}
`
	const want = "SKIPPED: a TestOld/case: the clone is shallow\nSKIPPED: a TestSilent: no reason given\n"
	_, skipped := summarize(strings.NewReader(events), func(string) {})
	if got := strings.Join(skipped, ""); got != want {
		t.Errorf("listed %q, want %q", got, want)
	}
}
