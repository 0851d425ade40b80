#!/usr/bin/env bash
# Prints the name of a file with the exported Go API of the commit in api.commit, under the tree's module path; see README.md.
# Usage: released_api.sh APIDIFF. The file is derived from the git history once, and kept in bin.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
apidiff=$(realpath "$1")
commit=$(<tests/compat/api.commit)
module=$(go list -m)

# The name covers everything that the contents depend on.
inputs=$({ echo "$commit $module"; go env GOVERSION GOOS GOARCH CGO_ENABLED; cksum <"$apidiff"; } | cksum | cut -d ' ' -f 1)
kept=bin/api-${commit:0:8}-$inputs.export
if [ -f "$kept" ]; then
	echo "$kept"
	exit
fi

if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
	echo "cannot compare the Go API: the git history lacks the release $commit; use a clone, and run git fetch --unshallow" >&2
	exit 1
fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch" "$kept.$$"' EXIT
source=$scratch/source
mkdir -p "$source" bin
git -c core.autocrlf=false archive "$commit" | tar -x -C "$source"

# A report of apidiff would otherwise list every type whose package has another path.
if [ "$(go list -C "$source" -m)" != "$module" ]; then
	go build -o "$scratch/rename" ./internal/rename
	(cd "$source" && "$scratch/rename" "$module")
fi

if ! (cd "$source" && "$apidiff" -m -w "$scratch/api.export" "$module") >"$scratch/log" 2>&1; then
	cat "$scratch/log" >&2
	exit 1
fi

# An interrupted copy must not pass for the export.
cp "$scratch/api.export" "$kept.$$"
mv "$kept.$$" "$kept"
echo "$kept"
