# Shared code for the test suites of other projects, sourced by each run.sh. A suite copies a module from
# Go's module cache to a temporary directory, builds its tests there, and runs them against the binary.
#
# BIN: the binary, default bin/sqsgate. KEEP: a build directory to keep, so that the next run need not
# rebuild. LOG: a file for the test log.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[1]}")" && pwd)
cd "$here/../.."
. e2e/environment.sh
bin=$(realpath "${BIN:-bin/sqsgate}")
work=$(mktemp -d)
build=${KEEP:-$work}
mkdir -p "$build"
server=

finish() {
	if [ -n "$server" ]; then
		kill "$server" 2>/dev/null || true
		wait "$server" 2>/dev/null || true
	fi
	chmod -R u+w "$work"
	rm -rf "$work"
}
trap finish EXIT

# copy FOLDER: copies a module to $work/module, to be changed and built.
copy() {
	cp -r "$1" "$work/module"
	chmod -R u+w "$work/module"
}

# start PORT COMMAND...: starts the binary on free ports and sets address to the one named PORT.
start() {
	local port=$1
	shift
	"$bin" "$@" --topic-listen 127.0.0.1:0 --data-dir "$work/data" --ready-file "$work/ready" --log-level warn &
	server=$!
	for _ in $(seq 100); do
		[ -s "$work/ready" ] && break
		kill -0 "$server"
		sleep 0.1
	done
	address=$(sed 's/.*"'"$port"'": *"\([^"]*\)".*/\1/' "$work/ready")
}

# try TEST ARGUMENTS...: runs a test binary, sets status, and prints failed and skipped tests.
try() {
	status=0
	(cd "$work" && "$@" -test.v) >"$work/log" 2>&1 || status=$?
	[ -z "${LOG:-}" ] || cp "$work/log" "$LOG"
	grep -E '^ *--- (FAIL|SKIP)' "$work/log" || true
}
