#!/usr/bin/env bash
# Tests a YDB cluster: runs sqsgate check, the tests of the Topic API behaviors that the gateway relies on,
# the end-to-end tests that suit any cluster, and a load with splits. It removes what it created, even when
# interrupted, and writes one report.
#
# YDB: address, grpc://host:port/database. DURATION of the load, default 10m. REPORT:
# file, default bin/cluster-report.txt. BIN, LOAD: the binaries, default bin/sqsgate and
# bin/sqsload.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
: "${YDB:?set YDB to the address of a cluster, grpc://host:port/database}"
bin=$(realpath "${BIN:-bin/sqsgate}")
load=$(realpath "${LOAD:-bin/sqsload}")
report=${REPORT:-bin/cluster-report.txt}
duration=${DURATION:-10m}
root=sqsgate-test-$$ # prefix of everything that is created
work=$(mktemp -d)
gateway=
failed=0
swept=

stop_gateway() {
	[ -n "$gateway" ] || return 0
	kill "$gateway" 2>/dev/null
	wait "$gateway" 2>/dev/null
	gateway=
}

sweep() {
	env SQSGATE_E2E_YDB="$YDB" SQSGATE_E2E_SWEEP="$root" SQSGATE_BIN="$bin" go test -tags e2e -count=1 -v -run '^TestSweep$' ./e2e && swept=1
}

finish() {
	stop_gateway
	if [ -z "$swept" ]; then
		echo "cluster-test: cleaning up" >&2
		sweep >"$work/out" 2>&1 || { cat "$work/out" >&2; echo "cluster-test: $root* is left in the database" >&2; }
	fi
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT TERM

# part ID NAME COMMAND... runs a part and writes its verdict and its output to the report.
part() {
	local id=$1 name=$2 verdict=confirmed
	shift 2
	echo "cluster-test: $name" >&2
	if "$@" >"$work/out" 2>&1; then
		echo "--- PASS: $id" >>"$work/results"
	else
		verdict="NOT CONFIRMED, status $?"
		echo "--- FAIL: $id" >>"$work/results"
		failed=1
	fi
	grep -oE -- '--- (PASS|FAIL): [^ ]+' "$work/out" >>"$work/results"
	{
		echo
		echo "== $name: $verdict"
		grep -v '^=== ' "$work/out" | cut -c1-300 | tail -n 400
	} >>"$work/parts"
}

# loaded starts a gateway and runs a load on a standard and a FIFO queue. A load that lasts long enough must
# split the partitions of both.
loaded() {
	local ready=$work/ready.json sqs admin status=0 splits=0
	"$bin" serve --ydb "$YDB" --queue-root "$root-load/queues" --state-root "$root-load/state" --listen 127.0.0.1:0 \
		--admin-listen 127.0.0.1:0 --ready-file "$ready" 2>"$work/gateway.log" &
	gateway=$!
	for _ in $(seq 300); do
		[ -s "$ready" ] && break
		sleep 0.1
	done
	sqs=$(sed -n 's/.*"sqs":"\([^"]*\)".*/\1/p' "$ready")
	admin=$(sed -n 's/.*"admin":"\([^"]*\)".*/\1/p' "$ready")
	[ -n "$sqs" ] || { cat "$work/gateway.log"; return 1; }
	for kind in standard fifo; do
		echo "-- $kind queue"
		"$load" run --endpoint "http://$sqs" --admin "http://$admin" --scenario life-batch --connections 32 --duration "$duration" \
			$([ $kind = fifo ] && echo --fifo) --quiet --report "$work/load.json" || status=1
		if grep -q '"splits"' "$work/load.json"; then
			echo "partitions split under the load"
			splits=$((splits + 1))
		elif [ "$(seconds "$duration")" -ge 90 ]; then
			echo "NO PARTITION HAS SPLIT in $duration"
			status=1
		else
			echo "no partition has split; a split needs a load of at least 90s"
		fi
	done
	stop_gateway
	[ $status = 1 ] || [ $splits -lt 2 ] || echo "--- PASS: splits"
	return $status
}

# seconds converts a duration such as 10m, 1m30s or 45s to seconds.
seconds() {
	echo $(($(sed -E 's/([0-9]+)h/\1*3600+/; s/([0-9]+)m/\1*60+/; s/([0-9]+)(\.[0-9]+)?s/\1+/; s/$/0/' <<<"$1")))
}

# verdicts prints a verdict for each assumption in verdicts.txt.
verdicts() {
	echo
	echo "== what the gateway relies on"
	while IFS='|' read -r id what tests; do
		case "$id" in '#'* | '') continue ;; esac
		local verdict=confirmed test
		while read -r test; do
			if grep -qF -- "--- FAIL: $test" "$work/results"; then
				verdict="NOT CONFIRMED"
				break
			elif ! grep -qF -- "--- PASS: $test" "$work/results"; then
				verdict="not tried"
			fi
		done < <(tr ';' '\n' <<<"$tests")
		what=${what# }
		printf '%-3s %-14s %s\n' "${id% }" "$verdict" "${what% }"
	done <e2e/verdicts.txt
}

part check "cluster capabilities" "$bin" check --ydb "$YDB" --state-root "$root-check"
part suite "Topic API behaviors" env SQSGATE_TEST_YDB="$YDB" SQSGATE_TEST_PREFIX="$root-" go test -count=1 -v -timeout 20m -run '^TestCluster$' ./topicd/topictest
part e2e "end to end" env SQSGATE_E2E_YDB="$YDB" SQSGATE_E2E_ROOT="$root-" SQSGATE_BIN="$bin" go test -tags e2e -count=1 -v -timeout 20m -run \
	'^Test(FIFO|Messages|Queues|QueuesSurviveRestart|Purge|Tags|Waiting|ParallelReceivers|ParallelGroups|MoveTasks|DeadLetterSources|BadParameters|BadHandles|BadBatches|StateSurvives|StopEndsPolls|ListQueues|TypedErrors|ShardedCommits|OrderAcrossSplit|CommitsAcrossSplit)$' ./e2e
part load "load with splits" loaded
part sweep "cleanup" sweep
mkdir -p "$(dirname "$report")"
{
	echo "sqsgate on a cluster"
	date -u +'%Y-%m-%d %H:%M UTC'
	"$bin" version
	echo "load: life-batch, 32 connections, $duration each for a standard and a FIFO queue; all on one machine with $(nproc) cores"
	verdicts
	cat "$work/parts"
} >"$report"
echo "cluster-test: report in $report" >&2
grep '^== ' "$report" >&2
exit $failed
