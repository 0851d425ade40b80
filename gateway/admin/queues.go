package admin

import (
	"net/http"
	"strings"
)

// queues serves /queuez, the list of queues that are not served. They do not affect readiness,
// because one queue's failure does not affect the others, and any client can create a queue.
func queues(unserved func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		lines := []string{}
		if err := unserved(); err != nil {
			lines = strings.Split(err.Error(), "\n")
		}
		writeReport(w, http.StatusOK, map[string][]string{"not_served": lines})
	}
}
