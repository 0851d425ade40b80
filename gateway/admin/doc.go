// Package admin implements the admin port: metrics, health checks, the queue API and profiles.
// New returns its http.Handler. The port is for operators and should not be public. It can require
// a bearer token and a client certificate, and it rejects cross-site browser requests.
//
//	/metrics       Prometheus metrics of the given registry
//	/healthz       200 while the process runs
//	/readyz        200 if every check passes, otherwise 503; the JSON body lists the failures
//	/queuez        the queues that are not served, and why
//	/api/queues    queues and their partitions, as JSON
//	/api/gateways  the members of the gateway cluster, as JSON
//	/ui/           the web console, if there is one; / redirects to it
//	/debug/pprof/  Go runtime profiles, if enabled
//
// The package has no goroutine that outlives a request. Its only state is the count of
// wrong tokens by client, which a mutex guards.
package admin
