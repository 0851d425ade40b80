package api

import "testing"

func TestParseNativePath(t *testing.T) {
	jobs := NativeQueue{Database: "/Root", Topic: "a/jobs", Consumer: "c"}
	for path, want := range map[string]NativeQueue{
		"/v1/5//Root/6/a/jobs/1/c":      jobs,
		"/v1/5//Root/7//a/jobs/1/c":     jobs,
		"/v1/5//Root/6/a/jobs/1/c.FIFO": jobs,
		"/v1/5//Root/6/a/jobs/1/cd":     {},
		"/v1/5//Root/6/a/jobs/2/c":      {},
		"/v1/5//Root/6/a/jobs/-1/c":     {},
		"/v1/4//Root/6/a/jobs/1/c":      {},
		"/v1/5//Root/6/a/jobs":          {},
		"/v12/5//Root/6/a/jobs/1/c":     {},
		"/000000000000/jobs":            {},
	} {
		if got, ok := ParseNativePath(path); got != want || ok != (want == jobs) {
			t.Errorf("%s: got %+v, %t; want %+v", path, got, ok, want)
		}
	}
}
