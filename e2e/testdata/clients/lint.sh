#!/usr/bin/env bash
# Lints the Python and PHP programs in this directory. `make lint` runs it. A tool that is not installed is skipped.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

run_if_installed() {
	if command -v "$1" >/dev/null; then
		"$@"
	else
		echo "SKIPPED: $1 is not installed, so it has not checked the programs in e2e/testdata/clients"
	fi
}

run_if_installed flake8 --max-line-length 88 boto3 celery

# Each directory is an application of its own. Debian's boto3 and Celery have no type annotations.
for application in boto3 celery; do
	(cd "$application" && run_if_installed mypy --cache-dir /dev/null --disallow-untyped-defs --ignore-missing-imports .)
done

run_if_installed phpcs --standard=PSR12 --extensions=php symfony
