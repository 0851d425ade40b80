// Package sample has the tests that TestRepeat repeats.
package sample

import (
	"os"
	"runtime"
	"testing"
)

func TestPassesInItsDirectory(t *testing.T) {
	if _, err := os.Stat("sample_test.go"); err != nil {
		t.Fatal(err)
	}
}

func TestFailsWithTwoThreads(t *testing.T) {
	t.Run("subtest", func(t *testing.T) {
		if runtime.GOMAXPROCS(0) == 2 {
			t.Error("there are two threads")
		}
	})
}

func TestSlow(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
}

func TestExits(*testing.T) { os.Exit(3) }
