// Package e2e tests the built binary with real clients, over TCP.
//
// The tests need the build tag e2e: run `make e2e` or `go test -tags e2e ./e2e/...`. The binary is built
// once, or taken from SQSGATE_BIN. eachDeployment runs a test twice: against `sqsgate serve` with the
// embedded topic server, and against `sqsgate serve --ydb` with a separate `sqsgate topicd`. The embedded server has
// no profile, as users run it. The separate one imitates a cluster with the profile that SQSGATE_E2E_PROFILE names;
// the default is 26.1, and "none" selects no profile. Released gateways get a topicd without one.
//
// A Deployment can be killed, stopped and restarted on its data. The operating system picks all ports, and
// the deployment's clients reconnect to the new ones. The logs of its processes are printed when a test
// fails.
//
// A mixedLoad writes to one topic through both APIs and checks what each side reads against a ledger. The
// test binary runs as a worker process when SQSGATE_E2E_WORKER is set to a queue URL.
//
// A clientApp runs one of the Python and PHP applications in testdata/clients, and keeps the record of its jobs. These
// tests exist only on Linux.
package e2e
