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
	slowest := summarize(strings.NewReader(events), func(text string) { shown.WriteString(text) })
	if want := "x.go:1: undefined\ngot 1, want 2\npanic: test timed out\nFAIL a\nnot an event\n"; shown.String() != want {
		t.Errorf("showed %q, want %q", shown.String(), want)
	}
	if want := "slowest tests:\n     3.0 s  a TestSlow\n     0.5 s  a TestQuick\n"; slowest != want {
		t.Errorf("listed %q, want %q", slowest, want)
	}
}
