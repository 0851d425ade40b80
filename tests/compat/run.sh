#!/usr/bin/env bash
# Compares the tree and its built binaries with the release; see README.md.
# Usage: run.sh APIDIFF [record]. With "record", the current commit becomes the release.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. tests/environment.sh
export LC_ALL=C
apidiff=$1 lists=tests/compat status=0
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# report WHAT prints the lines of standard input, and fails if there are any.
report() { ! sed "s/^/$1: /" | grep . >&2; }

# missing FILE prints the lines of FILE that standard input lacks.
missing() { comm -13 <(sort -u) <(sort -u "$1"); }

flags() {
	grep -v -e ' --' $lists/flags.txt | while read -r command; do
		# shellcheck disable=SC2086 # the command has several words
		help=$(bin/$command --help) || continue
		# These commands accept the flags of serve without listing them. A test in cmd/sqsgate checks that.
		case $command in "sqsgate check" | "sqsgate health") help+=$'\n'$(bin/sqsgate serve --help) ;; esac
		echo "$command"
		sed -nE "s/^ {2,6}(-[a-zA-Z], )?--(\[no-\])?([a-z0-9-]+).*/$command --\3/p" <<<"$help"
	done
}

# A name in a test or in the gateway's test harness must not hide its removal from the product.
in_source() { grep -rhoE --include='*.go' --exclude='*_test.go' --exclude-dir=teststack "$@"; }

metrics() { in_source '"sqsgate_[a-z_]+"' . | tr -d '"'; }

# A package is named by the end of its path, so that an internal one may move.
json_fields() {
	for package in gateway/admin cmd/sqsgate cmd/sqsload sns/topics audit; do
		find . -type d -path "./*$package" -not -path './bin/*' | while read -r dir; do
			in_source 'json:"[a-z_0-9]+' "$dir" | sed "s|json:\"|$package |"
		done
	done
	# Package admin has aliases of these types.
	in_source 'json:"[a-z_0-9]+' gateway/internal/operator | sed 's|json:"|gateway/admin |'
}

flags | missing $lists/flags.txt | report "flag removed" || status=1
metrics | missing $lists/metrics.txt | report "metric removed" || status=1
json_fields | missing $lists/json.txt | report "JSON field removed" || status=1
go run ./$lists/statuses $lists/statuses.txt bin/sqsgate || status=1

# Like the upgrade tests, the comparison of the Go API is skipped without the history. A recording must not skip it.
if [ "${2:-}" = record ] || git cat-file -e "$(<$lists/api.commit)^{commit}" 2>/dev/null; then
	released=$($lists/released_api.sh "$apidiff")
	"$apidiff" -m -incompatible "$released" "$(go list -m)" >"$scratch/changes" 2>"$scratch/log" || { cat "$scratch/log" >&2; exit 1; }
	comm -23 <(grep '^- ' "$scratch/changes" | sort) <(sort $lists/api.allowed) | report "Go API changed" || status=1
else
	echo "SKIPPED: the Go API was not compared, because the git history lacks the release; use a clone, and run git fetch --unshallow" >&2
fi
go run ./$lists/names $lists/names.txt $lists/names.allowed || status=1

if [ "${2:-}" = record ] && [ $status = 0 ]; then
	flags | sort -u -o $lists/flags.txt
	metrics | sort -u -o $lists/metrics.txt
	json_fields | sort -u -o $lists/json.txt
	git rev-parse HEAD >$lists/api.commit
	echo "# Reports of apidiff that break no program, each after a comment with the reason." >$lists/api.allowed
	go run ./$lists/names >"$scratch/names"
	cp "$scratch/names" $lists/names.txt
	echo "# Exported names that no release has yet. Each line has a name, and then the reason why it must be exported." >$lists/names.allowed
fi
exit $status
