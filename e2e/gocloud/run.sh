#!/usr/bin/env bash
# Runs the pubsub conformance tests of gocloud.dev, through its SQS driver, against `sqsgate serve`.
# conformance_test.go.txt replaces the driver's own tests, which need AWS.
. "$(dirname "${BASH_SOURCE[0]}")/../suite.sh"
module=gocloud.dev@v0.51.0

test=$build/$module.test
if [ ! -x "$test" ] || [ "$here/conformance_test.go.txt" -nt "$test" ]; then
	copy "$(cd "$work" && go mod download -json "$module" | sed -n 's/^[[:space:]]*"Dir": "\(.*\)",$/\1/p')"
	rm "$work"/module/pubsub/awssnssqs/*_test.go
	cp "$here/conformance_test.go.txt" "$work/module/pubsub/awssnssqs/conformance_test.go"
	(cd "$work/module" && CGO_ENABLED=0 go vet ./pubsub/awssnssqs && CGO_ENABLED=0 go test -c -o "$test" ./pubsub/awssnssqs)
fi

start sqs serve --listen 127.0.0.1:0 --admin-listen 127.0.0.1:0
SQS_ENDPOINT="http://$address" try "$test" -test.timeout 5m
if [ "$status" != 0 ]; then
	[ -n "${LOG:-}" ] || cat "$work/log"
	echo "gocloud-suite: failed (status $status)"
	exit 1
fi
echo "gocloud-suite: $(grep -cE '^    --- PASS' "$work/log") conformance tests of $module passed, $(grep -cE '^    --- SKIP' "$work/log") skipped"
