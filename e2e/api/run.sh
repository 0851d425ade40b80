#!/usr/bin/env bash
# Fails if a change to the Go libraries would keep a program that was written for the latest release from compiling.
# Usage: run.sh APIDIFF. The release comes from the git history, so a shallow clone skips the check with a warning.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
apidiff=$(realpath "$1")
release=024295b9
module=$(go list -m)

# The manual shows these names of package codec, or needs them to call those that it shows. The others are the server's.
shown='Decode|Decoder|DecoderOptions|NewDecoder|NewReader|ErrCorrupted|ErrTooLarge|ErrUnknownEncoding|Recipient|RecipientOf|Record|Item'

if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
	echo "SKIPPED: the Go API was not compared, because the git history lacks the release; use a clone, and run git fetch --unshallow"
	exit
fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
source=$scratch/source
mkdir "$source"
git -c core.autocrlf=false archive "$release" | tar -x -C "$source"

# A report of apidiff would otherwise list every type whose package has another path.
if [ "$(go list -C "$source" -m)" != "$module" ]; then
	go build -o "$scratch/rename" ./internal/tools/rename
	(cd "$source" && "$scratch/rename" "$module")
fi

# compare PACKAGE PATTERN [ACCEPTED] prints the package's incompatible changes that match only the first pattern, and
# records the failure. An accepted change needs a step in docs/upgrading.md.
status=0
compare() {
	[ -d "$source/$1" ] || return 0 # The package is newer than the release.
	(cd "$source" && "$apidiff" -w "$scratch/api" "$module/$1")
	"$apidiff" -incompatible "$scratch/api" "$module/$1" >"$scratch/changes"
	if grep -E "$2" "$scratch/changes" | grep -vE "${3:-^$}" >&2; then
		echo "these changes to package $1 break programs that were written for the release $release" >&2
		status=1
	fi
}

compare publisher '^- '
compare worker '^- '
compare topicclient '^- '
compare topicclient/pgsink '^- '
compare codec "^- [(*]*($shown)[).:]"
exit $status
