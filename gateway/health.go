package gateway

import (
	"io"
	"net/http"
)

// healthBodies returns the response bodies of a health path for a ready and an unready server.
// The paths are those that compose files use for ElasticMQ, GoAWS and LocalStack, whose checks
// often search the body.
func healthBodies(path string) (ready, unready string, ok bool) {
	switch path {
	case "/health", "/_localstack/health":
		return `{"services": {"sqs": "running"}}`, `{"services": {"sqs": "unavailable"}}`, true
	case "/_localstack/init/ready":
		return `{"completed": true}`, `{"completed": false}`, true
	}
	return "", "", false
}

// health serves GET and HEAD of the health paths without authentication, and so without reasons.
// A request that names an action is passed on, because a queue may be called "health".
func (s *Server) health(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, unready, ok := healthBodies(r.URL.Path)
		reads := r.Method == http.MethodGet || r.Method == http.MethodHead
		isProbe := ok && reads && r.ContentLength == 0
		if !isProbe || r.URL.Query().Has("Action") {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		if s.Ready() != nil || (s.opts.Healthy != nil && !s.opts.Healthy(r.Context())) {
			body = unready
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, body+"\n") // the client has disconnected
	})
}
