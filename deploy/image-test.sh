#!/usr/bin/env bash
# Tests the container image as a user runs it. TESTING.md describes `make image-test`.
#
# CONTAINER_ENGINE is docker, podman, or a program that takes their arguments.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Time limits in seconds.
build_limit=1500
command_limit=60
health_limit=90
stop_limit=30 # more than the server's own limit for a graceful stop
request_limit=20

name=sqsgate-image-test-$$-$RANDOM # of the image, the volume and the container
address=                           # of the running container's SQS port

step() { echo "image-test: $*"; }

fail() {
	echo "image-test: failed: $*" >&2
	exit 1
}

# within SECONDS ARGUMENT... runs the engine with a time limit. Ctrl-C still reaches it.
within() {
	local seconds=$1
	shift
	timeout --foreground --verbose --kill-after 10 "$seconds" "$CONTAINER_ENGINE" "$@"
}

engine() { within "$command_limit" "$@"; }

inspect() { engine container inspect --format "$1" "$name"; }

clean_up() {
	local status=$?
	set +e
	if [ "$status" != 0 ] && inspect '{{.Id}}' >/dev/null 2>&1; then
		echo "image-test: the container's log:" >&2
		engine logs --tail 200 "$name" >&2
		echo "image-test: its health checks: $(inspect '{{json .State.Health}}')" >&2
	fi
	# After a failure, some of these do not exist.
	engine rm --force "$name" >/dev/null 2>&1
	engine volume rm "$name" >/dev/null 2>&1
	engine rmi "$name" >/dev/null 2>&1
	exit "$status"
}

is_healthy() {
	# Podman schedules health checks only where systemd runs.
	if [[ $engine_version == podman* ]]; then
		engine healthcheck run "$name" >/dev/null || return 1
	fi
	[ "$(inspect '{{.State.Health.Status}}')" = healthy ]
}

# start runs a new container on the volume, and waits for the image's own health check.
start() {
	engine run --detach --pull never --name "$name" --publish 127.0.0.1::9324 --volume "$name:/data" "$name" >/dev/null ||
		fail "cannot start a container"
	[ "$(inspect '{{if .Config.Healthcheck}}yes{{end}}')" = yes ] || fail "the image has no health check"
	local deadline=$((SECONDS + health_limit))
	until is_healthy; do
		[ "$(inspect '{{.State.Running}}')" = true ] || fail "the container exited with status $(inspect '{{.State.ExitCode}}') before it was healthy"
		[ "$SECONDS" -lt "$deadline" ] || fail "the container is not healthy after $health_limit s"
		sleep 1
	done
	address=$(engine port "$name" 9324/tcp) || fail "the SQS port is not published"
}

# stop removes the container too, so that only the volume can keep data.
stop() {
	engine stop -t "$stop_limit" "$name" >/dev/null || fail "cannot stop the container"
	local status
	status=$(inspect '{{.State.ExitCode}}')
	[ "$status" = 0 ] || fail "the container stopped with status $status, want 0"
	engine rm "$name" >/dev/null
}

# sqs ACTION JSON prints the response. curl must use neither the developer's ~/.curlrc nor a proxy.
sqs() {
	local response
	response=$(curl --disable --silent --show-error --fail-with-body --noproxy '*' --max-time "$request_limit" \
		--header 'Content-Type: application/x-amz-json-1.0' --header "X-Amz-Target: AmazonSQS.$1" \
		--data "$2" "http://$address/") || fail "$1: ${response:-no response}"
	echo "$response"
}

# field NAME prints the values of a string field in the JSON on standard input, one per line.
field() { tr ',' '\n' | sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p"; }

queue='"QueueUrl": "http://localhost/000000000000/orders"'

send() { sqs SendMessage "{$queue, \"MessageBody\": \"$1\"}" >/dev/null; }

# consume BODY receives and deletes the queue's only message, which must have that body.
consume() {
	local response handle
	response=$(sqs ReceiveMessage "{$queue, \"MaxNumberOfMessages\": 10, \"WaitTimeSeconds\": 10}")
	[ "$(field Body <<<"$response")" = "$1" ] || fail "received $response, want the message \"$1\""
	handle=$(field ReceiptHandle <<<"$response")
	sqs DeleteMessage "{$queue, \"ReceiptHandle\": \"$handle\"}" >/dev/null
}

[ -n "${CONTAINER_ENGINE:-}" ] || fail "install Docker or Podman, or set CONTAINER_ENGINE"
for program in "$CONTAINER_ENGINE" curl timeout; do
	command -v "$program" >/dev/null || fail "$program is not on the PATH"
done
engine_version=$(engine --version)

trap clean_up EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

step "building the image with $engine_version"
# Podman's default format has no health check.
BUILDAH_FORMAT=docker within "$build_limit" build --tag "$name" . || fail "cannot build the image"

step "starting a container and waiting for its health check"
start

step "sending and receiving"
sqs CreateQueue '{"QueueName": "orders"}' >/dev/null
send "before the restart"
consume "before the restart"
send "kept in the volume"

step "restarting on the same volume"
stop
start
consume "kept in the volume"

step "stopping"
stop

step "passed"
