# What takes too long for every change, or can start to fail without one. Binaries are built as for a release.
name: Nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  make:
    name: ${{ matrix.target }}
    runs-on: ubuntu-24.04
    # A simulation's job outlasts SIM_TIMEOUT in the Makefile, so that a test that hangs prints its goroutines.
    timeout-minutes: ${{ startsWith(matrix.target, 'sim') && 270 || 180 }}
    strategy:
      fail-fast: false
      matrix:
        target:
          - fuzz-short FUZZTIME=1m
          # New seeds in every run. The consumer and the gateways have separate jobs.
          - sim SIM_FLEETS=0 SIM_FIRST=${{ github.run_number }}000
          - sim SIM_SEEDS=0 SIM_FIRST=${{ github.run_number }}000
          # The default seeds again, because their goroutines run in another order.
          - sim SIM_FLEETS=0 SIM_SEEDS=30 SIM_COUNT=25
          - sim SIM_SEEDS=0 SIM_FLEETS=5 SIM_COUNT=25
          - workloads SIM_FIRST=${{ github.run_number }}000
          - e2e GATEWAYS=3
          - billing OUTAGE=10m
          - limits
          - test-race
          - test-modes
          - test-repeat
          - sdk-suite
          - gocloud-suite
          - vulncheck
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # e2e takes earlier releases from the history
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true
      - name: Install the proxies that the end-to-end tests run
        if: startsWith(matrix.target, 'e2e')
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends nginx haproxy
      - name: Install PostgreSQL, which the billing example and unit tests use
        if: startsWith(matrix.target, 'billing') || startsWith(matrix.target, 'test')
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends postgresql
      - run: ${{ startsWith(matrix.target, 'e2e') && '.github/with-net-admin' || '' }} make ${{ matrix.target }} BUILDFLAGS=-trimpath PGO=cmd/sqsgate/bench.pgo
      - name: Keep the input that failed a fuzz test
        if: failure() && startsWith(matrix.target, 'fuzz')
        uses: actions/upload-artifact@v7
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz/"
      - name: Keep the output of failed repetitions
        if: failure() && matrix.target == 'test-repeat'
        uses: actions/upload-artifact@v7
        with:
          name: repetitions
          path: bin/repeat/
      - name: Keep the histories of failed simulations
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: histories-${{ strategy.job-index }}
          path: bin/histories/
          if-no-files-found: ignore

  platforms:
    name: test on ${{ matrix.runner }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true
      - run: make test GOTEST="go run ./internal/tools/slowest"

  backlogs:
    name: backlogs at scale ${{ matrix.scale }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        scale: [1, 10]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true
      - run: make optimized
      - run: bin/sqsload bench --server bin/sqsgate --only backlogs --backlog-scale ${{ matrix.scale }}
