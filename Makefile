# Every target works from a clean clone with Go, make and git.
# `make check` also wants a C compiler, for the race detector.

GOLANGCI_VERSION := v2.15.0
TOOLS            := $(CURDIR)/.tools
GOLANGCI         := $(TOOLS)/golangci-lint
APIDIFF_VERSION  := v0.0.0-20261211212107-2c960c75c82f
APIDIFF          := $(TOOLS)/apidiff
FUZZTIME         ?= 5s
BENCH            ?= .
BENCHTIME        ?= 1s
BENCHFLAGS       ?=
SCALINGFLAGS     ?=
BENCHED          := ./codec/... ./consumer/... ./gateway/... ./partition/... ./topicd/... ./internal/ydb

# Go stamps revision and dirty mark into the binary (`sqsgate version`).
BUILDFLAGS ?= -trimpath

# The compiler optimises by this profile (docs/BENCHMARKS.md); PGO=off builds without. It is not named
# default.pgo: then the command's tests would compile all dependencies again.
PROFILE := cmd/sqsgate/bench.pgo
PGO     ?= $(PROFILE)

# One setting for tests, vet, lint and binaries: each further one compiles the dependencies again.
export CGO_ENABLED := 0

.DEFAULT_GOAL := help

.PHONY: help
help: ## show this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## /{printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: build
build: ## build bin/sqsgate, bin/sqsload and bin/sqsimport
	go build $(BUILDFLAGS) -pgo=$(PGO) -o bin/ ./cmd/sqsgate ./cmd/sqsload ./cmd/sqsimport

.PHONY: run
run: build ## build and start the gateway with the embedded topic server
	bin/sqsgate serve

.PHONY: test
test: ## unit tests; no C compiler, no network
	go test ./...

# Prints the packages with tests in virtual time. Under the race detector they run on one processor: timers of
# one bubble that expire on two at a time share a race context, which crashes the detector (golang/go#78156).
# Races are found by order, not by coincidence, so one processor finds them too.
SYNCTEST := {{if eq . "testing/synctest"}}{{$$.ImportPath}}{{"\n"}}{{end}}
VIRTUAL   = go list -f '{{range .TestImports}}$(SYNCTEST){{end}}{{range .XTestImports}}$(SYNCTEST){{end}}' ./... | sort -u

# `make test` alone runs the packages that have no goroutines, and the tests that are about amounts: under the
# race detector these take minutes, on paths that other tests take there with fewer messages.
PURE  := /(consumer/lease|members|cmd/sqsload/page)$$
BULKY := CountsAfterARestart RestartPassesOverWhatIsFinished PurgeOfASplitWithABacklog WindowOfTenPartitions LargeAppend \
	RemadeJournalIsTrimmed QueueWithUnloadedLeasesStays ReadyBehindDelayed LargeMessagesAhead TakeoverWithinTheReadQuota \
	ChildrenReadNothingAgain NextOwnerOfAChildReadsNothingAgain CompressedBomb RetentionHolds RetentionByBlobs LargeMessages
# Also what counts the bytes allocated beside a sync.Pool, which drops entries by chance under the race detector.
POOLED := MemoryOfLargeBodies

.PHONY: check
check: fmt-check lint compat ## formatting, vet, lint, compatibility, the examples, and the tests under the race detector
	go vet -tags e2e ./...
	go tool preprofile -i $(PROFILE) -o /dev/null
	cd examples && go vet ./... && go build -o /dev/null ./...
	CGO_ENABLED=1 go test -race -vet=off -skip '^Test$(POOLED)$$' $$(go list ./... | grep -vxF "$$($(VIRTUAL))" | grep -vE '$(PURE)')
	CGO_ENABLED=1 go test -race -vet=off -cpu 1 -skip "^Test($$(echo $(BULKY) | tr ' ' '|'))\$$" $$($(VIRTUAL))

.PHONY: compat
compat: build $(APIDIFF)-$(APIDIFF_VERSION) ## check that the release's Go API, flags, metrics and JSON fields still exist
	tests/compat/run.sh $(APIDIFF)

.PHONY: e2e
GATEWAYS ?= 1
e2e: build ## tests of the built binary, in every deployment; GATEWAYS=3: each request at one of three gateways
	SQSGATE_E2E_GATEWAYS=$(GATEWAYS) SQSGATE_BIN=$(CURDIR)/bin/sqsgate go test -tags e2e -count=1 -timeout 15m ./e2e/...

.PHONY: faults
faults: build ## a load through stalled, throttled and cut sessions for DURATION (2m), chosen by SEED (1); e2e has a short form
	SQSGATE_E2E_FAULTS=$(or $(DURATION),2m) SQSGATE_E2E_SEED=$(or $(SEED),1) SQSGATE_BIN=$(CURDIR)/bin/sqsgate go test -tags e2e -count=1 -timeout 0 -run '^TestClusterFaults$$' -v ./e2e/

.PHONY: cluster-test
cluster-test: build ## tries the cluster YDB=grpc://host:port/database, a load of DURATION (10m) included; report in bin/cluster-report.txt
	YDB="$(YDB)" DURATION="$(or $(DURATION),10m)" e2e/cluster.sh

.PHONY: hostile
hostile: build ## the built binary under strangers who do what they like; part of e2e
	SQSGATE_BIN=$(CURDIR)/bin/sqsgate go test -tags e2e -count=1 -timeout 5m -run '^TestHostile' -v ./e2e/

.PHONY: sim
SIM_FIRST ?= 1
SIM_SEEDS ?= 1000
SIM_FLEETS ?= 100
sim: ## simulations over seeds from SIM_FIRST: SIM_SEEDS of the shared consumer, SIM_FLEETS of whole gateways
	go test ./consumer -run '^TestSimulation$$' -sim.first=$(SIM_FIRST) -sim.seeds=$(SIM_SEEDS) -timeout 120m
	go test ./gateway -run '^TestSimulation$$' -sim.first=$(SIM_FIRST) -sim.seeds=$(SIM_FLEETS) -timeout 60m

.PHONY: sdk-suite
sdk-suite: build ## topic and coordination tests of ydb-go-sdk against `sqsgate topicd`
	tests/sdk/run.sh

.PHONY: gocloud-suite
gocloud-suite: build ## pubsub conformance tests of gocloud.dev, through its SQS driver, against the built binary
	tests/gocloud/run.sh

.PHONY: npm-suite
npm-suite: build ## @aws-sdk/client-sqs, sqs-consumer and ydb-sdk against the built binary; needs Node 20 and the npm registry
	@if command -v npm >/dev/null; then \
		cd $(CURDIR)/tests/npm && npm install --no-package-lock --silent && SQSGATE_BIN=$(CURDIR)/bin/sqsgate npm test && \
		cd $(CURDIR)/tests/npm/topic && npm install --no-package-lock --silent && SQSGATE_BIN=$(CURDIR)/bin/sqsgate npm test; \
	else \
		echo "npm-suite skipped: there is no npm here"; \
	fi

.PHONY: bench
bench: build ## figures over HTTP (BENCHFLAGS="--repeat=1"), then benchmarks (BENCH=regexp BENCHTIME=1s)
	bin/sqsload bench --server bin/sqsgate $(BENCHFLAGS)
	go test -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem $(BENCHED)

.PHONY: pgo
pgo: build ## renew the profile that builds are optimised by
	rm -rf bin/profiles
	bin/sqsload bench --server bin/sqsgate --repeat=1 --messages=0 --profiles bin/profiles
	go tool pprof -proto -output $(PROFILE) bin/sqsgate bin/profiles/*.cpu.pprof

# Both run side by side, in turns: on a machine that others use nothing else compares.
.PHONY: bench-compare
SCENARIOS    ?= send send-batch life life-batch
COMPAREFLAGS ?= --connections 64 --duration 3s --warmup 1s --rounds 5
bench-compare: build ## this tree against BASE=revision: ratios with their spread (SCENARIOS="send life", COMPAREFLAGS=...)
	@test -n "$(BASE)" || { echo "which revision? make bench-compare BASE=main~10" >&2; exit 2; }
	rm -rf bin/base && mkdir -p bin/base && git archive "$(BASE)" | tar -x -C bin/base
	$(MAKE) -C bin/base build BUILDFLAGS="$(BUILDFLAGS) -buildvcs=false"
	mv bin/base/bin/sqsgate bin/sqsgate-base
	rm -rf bin/base
	@for scenario in $(SCENARIOS); do echo "== $$scenario"; \
		bin/sqsload compare --quiet --scenario $$scenario --server "base=bin/sqsgate-base" --server "new=bin/sqsgate" $(COMPAREFLAGS) || exit 1; done

.PHONY: scaling
scaling: build ## a queue splits from 1 to 8 partitions under load; charts in bin/scaling.html, about three minutes
	bin/sqsload scaling --server bin/sqsgate --report bin/scaling.json --html bin/scaling.html $(SCALINGFLAGS)

.PHONY: bench-consumer
bench-consumer: ## figures of the shared consumer: a step, memory, opening, rates with a backlog; best of three
	go test ./consumer/lease -run '^$$' -bench 'Add|IDs|Life/.*/all' -benchtime 1000000x -count 3
	go test ./consumer -run '^$$' -bench Open -benchtime 3x -count 3
	go test ./consumer -run '^$$' -bench Lives -benchtime 30000x -count 3 -timeout 30m

.PHONY: fuzz-short
fuzz-short: ## every fuzz test for FUZZTIME (5s)
	@set -eu; grep -rl --include='*_test.go' '^func Fuzz' . | while read -r file; do \
		for name in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$$file"); do \
			echo "== $$(dirname "$$file") $$name"; \
			go test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x "$$(dirname "$$file")" < /dev/null; \
		done; \
	done

.PHONY: gen
gen: ## rewrite generated files (docs/CONFIG.md), and the line numbers of docs/TOUR.md
	go generate ./...

.PHONY: rename-module
rename-module: ## give the module the path that it is hosted at: MODULE=example.org/team/sqsgate
	go run ./internal/rename "$(MODULE)"

.PHONY: fmt
fmt: $(GOLANGCI)-$(GOLANGCI_VERSION) ## format all Go files
	$(GOLANGCI) fmt ./...

.PHONY: fmt-check
fmt-check: $(GOLANGCI)-$(GOLANGCI_VERSION)
	$(GOLANGCI) fmt --diff ./...

.PHONY: lint
lint: $(GOLANGCI)-$(GOLANGCI_VERSION) ## golangci-lint
	$(GOLANGCI) run ./...

# The file beside the linter names the version that is installed.
$(GOLANGCI)-$(GOLANGCI_VERSION):
	@mkdir -p $(TOOLS)
	GOBIN=$(TOOLS) go install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)
	@rm -f $(GOLANGCI)-v*
	@touch $@

$(APIDIFF)-$(APIDIFF_VERSION):
	@mkdir -p $(TOOLS)
	GOBIN=$(TOOLS) go install golang.org/x/exp/cmd/apidiff@$(APIDIFF_VERSION)
	@rm -f $(APIDIFF)-v*
	@touch $@

.PHONY: clean
clean: ## remove binaries and tools
	rm -rf bin .tools

include deploy/deploy.mk
