# `make cluster-test` against real YDB: each version that has a profile in topicd, the latest release, the next one
# and the main branch.
# Each job shows its report on the run's summary page, and keeps it with all logs. See docs/cluster-test.md.
name: Cluster

on:
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  cluster-test:
    name: YDB ${{ matrix.ydb }}
    runs-on: ubuntu-24.04
    timeout-minutes: 330 # more than the time limits of all stages, so that a report is always written
    strategy:
      fail-fast: false
      matrix:
        ydb: ["24.4", "25.1", "25.3", "26.1", latest, edge, nightly]
    services:
      # The steps start once the image's health check has passed.
      ydb:
        image: ydbplatform/local-ydb:${{ matrix.ydb }}
        options: --hostname localhost # discovery returns the host name
        ports: ["2136:2136"]
        env:
          GRPC_PORT: "2136" # the health check of some images has no default
          YDB_USE_IN_MEMORY_PDISKS: "true"
    env:
      TAG: ${{ matrix.ydb }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true
      - name: Create a changefeed with a change
        continue-on-error: true # the report then marks changefeeds as not tried
        timeout-minutes: 3
        env:
          CONTAINER: ${{ job.services.ydb.id }}
        run: |
          yql() {
            docker exec "$CONTAINER" /ydb -e grpcs://localhost:2135 --ca-file /ydb_certs/ca.pem -d /local --no-discovery yql -s "$1"
          }
          until yql 'CREATE TABLE changes (id Uint64, PRIMARY KEY (id))'; do sleep 2; done
          yql "ALTER TABLE changes ADD CHANGEFEED feed WITH (FORMAT = 'JSON', MODE = 'UPDATES')"
          echo CHANGEFEED=/local/changes/feed >>"$GITHUB_ENV"
          until yql 'UPSERT INTO changes (id) VALUES (1)'; do sleep 2; done
      - name: Run the cluster test
        env:
          CONTAINER: ${{ job.services.ydb.id }}
        run: |
          mkdir -p bin/cluster-logs
          docker exec "$CONTAINER" /ydbd -V | tee bin/cluster-logs/ydb-version.txt
          image=$(docker inspect --format '{{.Image}}' "$CONTAINER")
          SERVER="ydbplatform/local-ydb:$TAG, image $image" make cluster-test YDB=grpc://localhost:2136/local
      - name: Show the report and collect the logs of YDB
        if: always()
        env:
          CONTAINER: ${{ job.services.ydb.id }}
        run: |
          mkdir -p bin/cluster-logs
          docker logs --tail 20000 "$CONTAINER" >bin/cluster-logs/ydb.txt 2>&1 || true
          test -s bin/cluster-report.txt || echo "The test did not start. The job's log shows why." >bin/cluster-report.txt
          { echo '```'; cat bin/cluster-report.txt; echo '```'; } | tee -a "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: cluster-report-${{ matrix.ydb }}
          path: |
            bin/cluster-report.txt
            bin/cluster-logs/
