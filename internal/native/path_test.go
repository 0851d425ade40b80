package native

import "testing"

func TestParsePath(t *testing.T) {
	jobs := Queue{Database: "/Root", Topic: "a/jobs", Consumer: "c"}
	for path, want := range map[string]Queue{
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
		if got, ok := ParsePath(path); got != want || ok != (want == jobs) {
			t.Errorf("%s: got %+v, %t; want %+v", path, got, ok, want)
		}
	}
}
