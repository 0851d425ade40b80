// Package admin implements the admin port: metrics, health checks, the queue API and profiles.
// New returns its http.Handler. The port is for operators and should not be public. It can require
// a bearer token and a client certificate, and it rejects cross-site browser requests.
//
//	/metrics       Prometheus metrics of the given registry
//	/healthz       200 while the process runs
//	/readyz        200 if every check passes, otherwise 503; the JSON body lists the failures
//	/queuez        the queues that are not served, and why
//	/api/queues    queues and their partitions
//	/api/topics    SNS topics and their subscriptions
//	/api/gateways  the members of the gateway cluster
//	/api/backup    POST: a copy of the embedded store
//	/api/reset     POST: deletes all queues and topics, if enabled
//	/ui/           the web console, if there is one; / redirects to it
//	/debug/pprof/  Go runtime profiles, if enabled
//
// These routes are below /api/queues/NAME:
//
//	/messages         a page of messages, listed without receiving them
//	/blocked-groups   a page of the FIFO groups that cannot deliver a message
//	/messages/ACTION  POST: applies one of [operator.Actions] to a page of messages
//	/redrive-warnings the other consumers that would get the messages of a redrive
//	/replay-preview   a page of what a replay would send
//	/replays          the latest replays; POST starts one
//	/replays/ID       DELETE: cancels a replay
//
// These routes, the backup, the reset and the console need the token unless they are called directly
// on loopback. Without a credential, the port serves only the health checks and /metrics if the SQS port requires
// credentials, or if the Host header is not a local name.
//
// The package has no goroutine that outlives a request. Its state is the number of wrong tokens that each client has
// sent, which a mutex guards, and the slots that bound concurrent requests.
package admin
