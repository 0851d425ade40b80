package admin

import (
	"encoding/json"
	"net/http"
	"strings"
)

// queues serves /queuez, the list of queues that are not served. They do not affect readiness,
// because one queue's failure does not affect the others, and any client can create a queue.
func queues(unserved func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		var rep struct {
			NotServed []string `json:"not_served"`
		}
		rep.NotServed = []string{}
		if err := unserved(); err != nil {
			rep.NotServed = strings.Split(err.Error(), "\n")
		}
		body, err := json.MarshalIndent(rep, "", "  ")
		if err != nil {
			panic("admin: a list of strings cannot be encoded: " + err.Error())
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = w.Write(append(body, '\n')) // fails only if the client has disconnected
	}
}
