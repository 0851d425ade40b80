#!/usr/bin/env bash
# Tests a YDB cluster in stages: sqsgate check, the suite of the Topic and Coordination APIs, the end-to-end tests
# that suit any cluster, and loads with splits. Every stage has its own process and time limit, so one that fails,
# panics or hangs hides no other. The script removes what it created and writes its report even when interrupted.
# It needs GNU coreutils.
#
#   YDB         address, grpc[s]://host:port/database
#   SQSGATE_YDB_*  the gateway's credentials and TLS files; the test's own clients use them too
#   DURATION    of each load; default 2m
#   CHANGEFEED  absolute path of a disposable changefeed with a recent change; without it, changefeeds are not tried
#   SERVER      description of the cluster for the report; default: its address
#   REPORT      default bin/cluster-report.txt; the output of every stage goes to cluster-logs next to it
#   BIN, LOAD   default bin/sqsgate and bin/sqsload
#   LIMIT       seconds that replace the time limit of every stage
set -uo pipefail
# The stages run in other directories.
for name in "${!SQSGATE_@}"; do
	if [[ $name =~ ^SQSGATE_(YDB_.*_FILE|CONFIG)$ && ${!name} = [^/]* ]]; then
		export "$name=$PWD/${!name}"
	fi
done
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
: "${YDB:?set YDB to the address of a cluster, grpc://host:port/database}"
duration=${DURATION:-2m}
if ! [[ $duration =~ ^(([0-9]+)h)?(([0-9]+)m)?(([0-9]+)s)?$ ]]; then
	echo "cluster-test: DURATION is $duration; want whole hours, minutes and seconds, such as 1m30s" >&2
	exit 2
fi
load_seconds=$((10#0${BASH_REMATCH[2]} * 3600 + 10#0${BASH_REMATCH[4]} * 60 + 10#0${BASH_REMATCH[6]}))
bin=$(realpath "${BIN:-bin/sqsgate}")
load=$(realpath "${LOAD:-bin/sqsload}")
report=${REPORT:-bin/cluster-report.txt}
logs=$(dirname "$report")/cluster-logs
root=sqsgate-test-$$-$RANDOM # prefix of everything that is created
work=$(mktemp -d)
running= # process group of the current stage

end_to_end=(
	TestQueues TestMessages TestFIFO TestQueuesSurviveRestart TestPurge TestTags TestWaiting TestParallelReceivers
	TestParallelGroups TestMoveTasks TestDeadLetterSources TestBadParameters TestBadHandles TestBadBatches
	TestStateSurvives TestStopEndsPolls TestListQueues TestTypedErrors TestShardedCommits TestOrderAcrossSplit
	TestCommitsAcrossSplit TestReaderPausesSlowPartition TestChangefeedDelivers
)

# record PASS|FAIL|SKIP NAME [NOTE] adds the result of a stage.
record() {
	echo "$1 $2 ${3:-}" >>"$work/stages"
}

# end_stage kills the processes of the current stage. A test that panics or hangs leaves its gateways running.
end_stage() {
	[ -z "$running" ] || kill -KILL -- "-$running" 2>/dev/null
	running=
}

# stage NAME SECONDS COMMAND... runs a command in its own process group, which timeout creates.
stage() {
	local name=$1 limit=${LIMIT:-$2} began=$SECONDS status reason
	shift 2
	echo "cluster-test: $name" >&2
	# After SIGQUIT, a Go program prints its goroutines.
	timeout --signal=QUIT --kill-after=5 "$limit" "$@" >"$logs/$name.log" 2>&1 </dev/null &
	running=$!
	wait "$running"
	status=$?
	end_stage
	# bash ignores SIGQUIT, so timeout has to kill it, and the status is then 137.
	if [ $status = 137 ] && [ $((SECONDS - began)) -ge "$limit" ]; then
		status=124
	fi
	if [ $status = 124 ]; then
		record FAIL "$name" "did not end within $limit s"
	elif [ $status != 0 ]; then
		record FAIL "$name" "exit status $status after $((SECONDS - began)) s"
	elif [[ $name = Test* ]] && ! grep -q "^--- PASS: $name " "$logs/$name.log"; then
		reason=$(sed -n 's/^ *[a-z_]*\.go:[0-9]*: not tried: //p' "$logs/$name.log" | head -n 1)
		record SKIP "$name" "${reason:-the test was skipped or does not exist}"
	else
		record PASS "$name" "$((SECONDS - began)) s"
	fi
}

# await_write runs one test until it passes. A new database accepts connections before it has storage, and creates
# a system table for its first producer.
await_write() {
	until "$@" -test.run '^TestCluster$/^write$/^acks_come_in_order'; do
		sleep 2
	done
}

# run_load BIN LOAD DIRECTORY ROOT LOG FLAGS... starts a gateway that writes to LOG, and runs a verified load.
run_load() {
	local bin=$1 load=$2 dir=$3 root=$4 log=$5 gateway sqs admin status
	shift 5
	mkdir "$dir"
	"$bin" serve --ydb "$YDB" --queue-root "$root/queues" --state-root "$root/state" --listen 127.0.0.1:0 \
		--admin-listen 127.0.0.1:0 --ready-file "$dir/ready.json" >"$log" 2>&1 &
	gateway=$!
	until [ -s "$dir/ready.json" ]; do
		if ! kill -0 $gateway 2>/dev/null; then
			cat "$log"
			return 1
		fi
		sleep 0.1
	done
	sqs=$(sed -n 's/.*"sqs":"\([^"]*\)".*/\1/p' "$dir/ready.json")
	admin=$(sed -n 's/.*"admin":"\([^"]*\)".*/\1/p' "$dir/ready.json")
	"$load" run --endpoint "http://$sqs" --admin "http://$admin" --scenario cycle-batch --connections 32 \
		--quiet --report "$dir/load.json" "$@"
	status=$?
	kill $gateway
	wait $gateway
	return $status
}
export -f await_write run_load

# record_rate KIND records whether a load sustained its rate at its end. A cluster may be correct and yet too slow
# for the load, so a missed rate is not a failure.
record_rate() {
	local kind=$1 rate errors
	rate=$(sed -n 's/^Target rate [A-Za-z]*: \(.* messages\/s\).*/\1/p' "$logs/load-$kind.log")
	errors=$(awk 'sub(/^error /, "") { printf "%s%s", separator, $0; separator = ", " }' "$logs/load-$kind.log")
	local figures="average rate: ${rate:-unknown}; errors: ${errors:-none}"

	if [ ! -s "$work/$kind/load.json" ]; then
		record SKIP "rate-$kind" "the load did not finish"
	elif grep -q '"held": *{' "$work/$kind/load.json"; then
		record PASS "rate-$kind" "$figures"
	else
		record SKIP "rate-$kind" "load-$kind did not sustain its rate for its last 10 s; $figures"
	fi
}

# load_stage KIND FLAGS... runs a load, and records whether it split a partition and sustained its rate.
load_stage() {
	local kind=$1
	shift
	stage "load-$kind" $((load_seconds + 300)) bash -c 'run_load "$@"' load \
		"$bin" "$load" "$work/$kind" "$root-$kind" "$logs/gateway-$kind.log" --duration "$duration" "$@"
	if grep -qs '"splits"' "$work/$kind/load.json"; then
		record PASS "split-$kind"
	elif [ ! -s "$work/$kind/load.json" ]; then
		record SKIP "split-$kind" "the load did not finish"
	elif [ "$load_seconds" -lt 90 ]; then
		record SKIP "split-$kind" "a split needs a load of at least 90 s"
	else
		record FAIL "split-$kind" "no partition split in $duration"
	fi
	record_rate "$kind"
}

write_report() {
	echo "Cluster test of $("$bin" version)"
	echo "Server: ${SERVER:-$YDB}"
	echo "Finished: $(date -u +'%Y-%m-%d %H:%M UTC'), on a machine with $(nproc) cores"
	echo "Load: 500 messages of 4 KiB per second, for $duration each on a standard and a FIFO queue"
	echo "Load of small messages: 1,500 of 100 bytes per second, for $duration on a FIFO queue"
	echo "docs/cluster-test.md explains the verdicts and the stages."
	awk -v logs="$logs" -f e2e/cluster_report.awk "$work/stages" e2e/verdicts.txt
}

finish() {
	trap '' INT TERM
	end_stage
	stage cleanup 600 "${e2e[@]}" -test.run '^TestSweep$'
	write_report >"$report"
	grep '^Result: ' "$report" >&2
	echo "cluster-test: the report is in $report" >&2
	local status=0
	if grep -q '^FAIL ' "$work/stages"; then
		status=1
	fi
	rm -rf "$work"
	exit $status
}

suite=(env SQSGATE_TEST_YDB="$YDB" SQSGATE_TEST_PREFIX="$root-" SQSGATE_TEST_CHANGEFEED="${CHANGEFEED:-}" "$work/suite" -test.v)
e2e=(env -C e2e SQSGATE_E2E_YDB="$YDB" SQSGATE_E2E_ROOT="$root-" SQSGATE_E2E_SWEEP="$root-" SQSGATE_BIN="$bin"
	SQSGATE_TEST_CHANGEFEED="${CHANGEFEED:-}" "$work/e2e" -test.v -test.parallel 4)
mkdir -p "$logs"
rm -f "$report" "$logs"/*.log
trap finish EXIT
trap 'record FAIL interrupted "the remaining stages did not run"; exit' INT TERM

stage compile-suite 900 go test -c -o "$work/suite" ./internal/testing/topictest
stage compile-e2e 900 go test -c -tags e2e -o "$work/e2e" ./e2e
stage ready 120 bash -c 'await_write "$@"' ready "${suite[@]}"
stage check 180 "$bin" check --ydb "$YDB" --state-root "$root-check"
# The suite limits each of its tests to a minute.
stage suite 5400 "${suite[@]}" -test.run '^TestCluster$'
for name in "${end_to_end[@]}"; do
	stage "$name" 400 "${e2e[@]}" -test.run "^$name\$"
done
# 2 MiB/s is enough to split a partition, and little enough for a cluster that keeps its disks in memory.
load_stage standard --body 4KiB --rate 50
load_stage fifo --fifo --body 4KiB --rate 50
# These messages exceed a partition's message rate far below its write speed, so only a lowered threshold splits it.
load_stage small-fifo --fifo --groups 10000 --body 100B --rate 150
