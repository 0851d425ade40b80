#!/usr/bin/env bash
# Runs the end-to-end tests of a release against the built binary; see README.md.
# Usage: run.sh COMMIT [FLAGS OF GO TEST]. BIN is the binary, by default bin/sqsgate.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
shopt -s nullglob
. tests/environment.sh

commit=${1:?usage: run.sh COMMIT [FLAGS OF GO TEST]}
shift
root=$PWD
bin=$(realpath "${BIN:-bin/sqsgate}")
version=$("$bin" version)
history=$(git rev-parse --absolute-git-dir)

if ! git cat-file -e "$commit^{commit}"; then
	echo "the git history lacks the release $commit; run git fetch --unshallow" >&2
	exit 1
fi

source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
# The earlier releases have no .gitattributes, so git must be told to keep their line endings.
git -c core.autocrlf=false archive "$commit" | tar -x -C "$source"
cd "$source"

for patch in "$root/tests/releases/$commit"/*.patch; do
	echo "applying ${patch#"$root/"}"
	# Inside another repository, git would skip the patch without an error.
	GIT_CEILING_DIRECTORIES=$(dirname "$source") git -c core.autocrlf=false apply "$patch"
done

# A test that builds the release's own server must fail, instead of testing that server.
rm cmd/sqsgate/main.go

# The upgrade tests build earlier releases from the history in GIT_DIR, and keep them in bin.
mkdir -p "$root/bin"
ln -s "$root/bin" bin

# skip PATTERN REASON omits tests that would fail on this machine, whatever the server does.
skipped='^$'
skip() {
	echo "skipping $1, because $2"
	skipped+="|$1"
}

# Bit 12 is CAP_NET_ADMIN.
if [ "$(uname -s)" != Linux ]; then
	skip '^(TestFewFiles|TestHostile|TestHostilePeers|TestClusterScript.*)$' "they need Linux for its loopback addresses, /proc or GNU coreutils"
elif [ -r /proc/self/status ] && ! ((0x$(awk '/^CapEff/ { print $2 }' /proc/self/status) >> 12 & 1)); then
	skip '^(TestConnectionsAreDroppedSilently|TestOneBadNodeFailsNoRequest)$' "they need CAP_NET_ADMIN; see docs/testing.md#privileges"
fi

if [[ $commit = ba8237e* ]] && ! grep -qsx 'VERSION_CODENAME=bookworm' /etc/os-release; then
	skip '^TestRealClients$/^(celery|symfony)$' "these applications of 0.16 work only with the versions in Debian 12"
fi

# The releases run curl, which would otherwise read the developer's ~/.curlrc.
touch .curlrc
export CURL_HOME=$source

echo "testing $version with the end-to-end tests of $commit"
CGO_ENABLED=0 GIT_DIR=$history SQSGATE_BIN=$bin go test -vet=off -tags e2e -count=1 -timeout 30m ./e2e -skip "$skipped" "$@"
