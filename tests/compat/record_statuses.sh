#!/usr/bin/env bash
# Rewrites the numbers in statuses.txt with the answers of the releases; see README.md.
# Each release is built from the git history once, and kept as bin/sqsgate-COMMIT.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
releases=(14ebcc1 42b783e 28a8a19 f51f5a36 ae50e20a cc37f734 f6a11395 04349f1a 8f7ee287 b7d56747 cac85294 8dba1fa1 99b5e7fd 68e0af75 ba8237ec 18ef2049)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

binaries=()
for commit in "${releases[@]}"; do
	binary=$PWD/bin/sqsgate-$commit
	if [ ! -x "$binary" ]; then
		mkdir "$scratch/$commit"
		git -c core.autocrlf=false archive "$commit" | tar -x -C "$scratch/$commit"
		CGO_ENABLED=0 go build -C "$scratch/$commit" -buildvcs=false -pgo=off -o "$binary" ./cmd/sqsgate
	fi
	binaries+=("$binary")
done
go run ./tests/compat/statuses -record tests/compat/statuses.txt "${binaries[@]}"
