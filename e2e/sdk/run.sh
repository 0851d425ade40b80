#!/usr/bin/env bash
# Runs the topic and coordination tests of ydb-go-sdk's own integration suite, unmodified, against `sqsgate topicd`.
# tests.txt names them.
#
# The write quota is off, for speed; QUOTA=enforce leaves it on (four minutes).
. "$(dirname "${BASH_SOURCE[0]}")/../suite.sh"
module=github.com/ydb-platform/ydb-go-sdk/v3

test=$build/sdk-$(go list -m -f '{{.Version}}' "$module").test
if [ ! -x "$test" ]; then
	copy "$(go list -m -f '{{.Dir}}' "$module")"
	(cd "$work/module" && CGO_ENABLED=0 go test -tags integration -c -o "$test" ./tests/integration)
fi

start topic topicd --topicd-write-quota "${QUOTA:-off}"
expected=$(grep -v '^#' "$here/tests.txt" | sort)
YDB_CONNECTION_STRING="grpc://$address/local" YDB_VERSION=25.4 \
	try "$test" -test.run "^($(paste -sd'|' - <<<"$expected"))\$" -test.timeout 8m
# Every listed test must exist and pass. None may be skipped.
passed=$(sed -n 's/^--- PASS: \([^ ]*\).*/\1/p' "$work/log" | sort)
if [ "$status" != 0 ] || [ "$passed" != "$expected" ]; then
	echo "sdk-suite: failed (status $status); not passed:"
	comm -23 <(echo "$expected") <(echo "$passed")
	exit 1
fi
echo "sdk-suite: all $(wc -l <<<"$passed") tests of ydb-go-sdk passed"
