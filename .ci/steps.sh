# shellcheck shell=bash
# What .ci/run and .ci/release-check share: the installation of Debian's packages, and the timing of steps.
# The first failure ends the run. At the end, the script lists the skipped tests with their reasons, and each step
# with its wall time and CPU time.

as_root=$([ "$(id -u)" = 0 ] || echo sudo)

# update_package_lists downloads the lists at its first call.
lists_are_current=
update_package_lists() {
	if [ -z "$lists_are_current" ]; then
		$as_root apt-get update -qq
		lists_are_current=yes
	fi
}

install_debian() {
	update_package_lists
	$as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
}

# install_program installs the package $1, unless a program of that name is on the PATH.
install_program() { command -v "$1" >/dev/null || install_debian "$1"; }

# install_server installs the package $1, unless one of the further arguments is a program. Debian also starts its
# service, which the tests do not use.
install_server() {
	if command -v "${@:2}" >/dev/null; then
		return
	fi

	install_debian "$1"
	if [ -d /run/systemd/system ]; then
		$as_root systemctl disable --now "$1"
	fi
}

install_postgresql() { install_server postgresql /usr/lib/postgresql/*/bin/initdb; }

# The tests of the clients have been checked only with Debian's packages.
is_debian() { grep -qsx 'ID=debian' /etc/os-release; }

is_installed() { [ "$(dpkg-query --show --showformat '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]; }

# install_missing installs those of the packages that are not installed.
install_missing() {
	local package missing=()
	for package in "$@"; do
		is_installed "$package" || missing+=("$package")
	done

	if [ "${#missing[@]}" -gt 0 ]; then
		install_debian "${missing[@]}"
	fi
}

# timed runs a command, and records its output, times and status. The command runs in a subshell, and ends at its first error.
timed() {
	local status TIMEFORMAT='%0R %0U %0S' times=$records/times.$BASHPID
	echo "== $*"
	set +e
	{ time (set -e; "$@" 2>&3 | tee -a "$records/output"); } 3>&2 2>"$times"
	status=$?
	set -e

	local wall user system result=ok
	read -r wall user system < <(tail -n 1 "$times")
	[ "$status" = 0 ] || result=FAILED
	printf '%6d s %6d s of CPU  %-6s  %s\n' "$wall" $((user + system)) "$result" "$*" | tee -a "$records/steps"
}

# start runs a command in a process group of its own, so that an interrupted run can end it.
start() {
	set -m
	"$@" </dev/null &
	set +m
}

# step runs a command, and ends the run if it or a background step has failed. The shell handles a signal at once only while it is in wait.
step() {
	start timed "$@"
	foreground=$!
	wait "$foreground"
	foreground=
	! has_failed || exit 1
}

list_skipped() { sed -n 's/^SKIPPED: /  /p' "$records/output" | sort -u; }

has_failed() { grep -q ' FAILED ' "$records/steps"; }

# The tests in real time leave CPU time unused. in_background runs make targets beside them, one after another and at the
# lowest priority, so those targets must not depend on real time. A script calls it once, and ends with conclude.
in_background() {
	start make_each "$@" >"$records/background" 2>&1
	background=$!
}

make_each() {
	local target
	for target in "$@"; do
		timed nice -n 19 make "$target"
	done
}

conclude() {
	wait "$background"
	background=
	! has_failed
}

finish() {
	for group in $foreground $background; do
		kill -- "-$group" 2>/dev/null || true
	done

	cat "$records/background"
	echo "== skipped: $(list_skipped | wc -l)"
	list_skipped
	echo "== steps"
	cat "$records/steps"
	awk -v wall=$SECONDS '{ cpu += $3 } END { printf "%6d s %6d s of CPU  in all\n", wall, cpu }' "$records/steps"
	rm -r "$records"
}

foreground=
background=
records=$(mktemp -d)
touch "$records"/{steps,background,output}
trap finish EXIT

export GOTEST='go run ./internal/tools/slowest'
