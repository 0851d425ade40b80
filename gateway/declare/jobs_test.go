package declare

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRunJobs(t *testing.T) {
	// A job such as "a2!" belongs to the sequence a, takes two seconds, and fails.
	for name, tt := range map[string]struct {
		limit int
		jobs  string
		began string // the second at which each job began, or "-"
		err   string
	}{
		"the limit holds":                     {2, "a1 b2 c1 d1", "0 0 1 2", "<nil>"},
		"a sequence keeps its order":          {3, "a2 b1 a1 a1", "0 0 2 3", "<nil>"},
		"a failure ends the later jobs":       {2, "a1! b2 c1 b1", "0 0 - -", "job 0"},
		"a failure leaves the earlier jobs":   {2, "a2 a1 b1! a1", "0 2 0 -", "job 2"},
		"the first error comes last":          {2, "a2! b1!", "0 0", "job 0"},
		"the first error comes first":         {2, "a1! b2!", "0 0", "job 0"},
		"an earlier job has not begun":        {1, "a1 b1! a1!", "0 2 1", "job 1"},
		"an outage takes only one job's time": {2, "a9! b9! c9! d9!", "0 0 - -", "job 0"},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			var jobs []job
			var began []string
			for i, text := range strings.Fields(tt.jobs) {
				began = append(began, "-")
				jobs = append(jobs, job{text[:1], func() error {
					began[i] = fmt.Sprint(time.Since(start).Seconds())

					<-time.After(time.Duration(text[1]-'0') * time.Second)
					if strings.HasSuffix(text, "!") {
						return fmt.Errorf("job %d", i)
					}
					return nil
				}})
			}

			err := runJobs(make(slots, tt.limit), jobs)
			if got := strings.Join(began, " "); got != tt.began || fmt.Sprint(err) != tt.err {
				t.Errorf("%s: the jobs began at %q and returned %v, want %q and %s", name, got, err, tt.began, tt.err)
			}
		})
	}
}
