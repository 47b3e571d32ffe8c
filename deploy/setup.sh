#!/bin/sh
# setup.sh SET... : installs the Debian packages that a set needs and that are not there yet.
#   build  compiler and libraries       demo  what deploy/demo.sh runs     test  what tests/run.sh runs
#   deb    what `make deb` needs        kafka what fetches and runs Apache Kafka, to compare with
#   arm64  what `make arm64` needs      clients  Java, Go and a browser, for the tests that use them
#   sick   what `make perf-sick` needs  hosts what `make hosts` needs
# Asks apt only when something is missing; as root, or through sudo.  Says nothing when all is there.
# Optional packages that cannot be installed are no error: the tests that need them are skipped.
set -eu

build="gcc g++ libre2-dev libc6-dev make pkg-config libevent-dev libprotobuf-c-dev protobuf-c-compiler
	protobuf-compiler zlib1g-dev liblz4-dev libzstd-dev libsnappy-dev libpcre2-dev libssl-dev"
[ "$(sh "$(dirname "$0")/compiler.sh")" = gcc ] || build="$build clang-19"
build="$build libcurl4-openssl-dev libkrb5-dev libjose-dev libjansson-dev libexpat1-dev librdkafka-dev"
demo="kcat"
test="kcat python3 python3-confluent-kafka openssl clang-19 procps libclang-rt-19-dev"
# PACKAGE:COMMAND is not installed where the command exists: Go, Node and Java often come from elsewhere.
# Versions of clang-format disagree, and 19 is the one that Debian 12 and 13 share.
# Prometheus is absent because its package starts a service: tests/packages unpacks it into a cache.
# The Kerberos services do not start without a database; the tests run their own on loopback.
# llvm has the symbolizer that puts function names into the reports of clang's sanitizers.
test_optional="git:git ccache lld-19 ca-certificates llvm-19 clang-format-19 clang-tidy-19 cppcheck shellcheck mypy valgrind
	strace iproute2 mount e2fsprogs btrfs-progs man-db mandoc zsh fish
	krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit python3-gssapi
	python3-pip python3-yaml python3-kafka npm:npm"
# Without dbus-x11, Chromium's dependencies would install systemd and a system bus.
clients_optional="default-jdk-headless:javac maven:mvn golang-go:go
	chromium chromium-driver dbus-x11:dbus-daemon"
hosts_optional="systemd-container mmdebstrap"

deb="dpkg-dev"
kafka="maven default-jre-headless"
sick="libfuse3-dev xfsprogs e2fsprogs mount iproute2 default-jdk-headless:javac maven:mvn"
arm64="clang-19 gcc-aarch64-linux-gnu g++-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user"

wanted=
optional=
for set in "$@"; do
	case $set in
	build) wanted="$wanted $build" ;;
	demo) wanted="$wanted $demo" ;;
	test) wanted="$wanted $test $deb" optional="$optional $test_optional" ;;
	clients) optional="$optional $clients_optional" ;;
	hosts) optional="$optional $hosts_optional" ;;
	deb) wanted="$wanted $deb" ;;
	kafka) wanted="$wanted $kafka" ;;
	sick) wanted="$wanted $sick" ;;
	arm64) wanted="$wanted $arm64" ;;
	*) echo "setup.sh: no such set: $set (build, demo, test, clients, hosts, deb, kafka, sick, arm64)" >&2; exit 2 ;;
	esac
done

# shellcheck disable=SC2016 # dpkg-query expands the format
installed=" $(dpkg-query -W -f '${db:Status-Abbrev}${Package} ' 2>/dev/null || :) "

list_missing() {
	for entry in $1; do
		package=${entry%:*}
		case $entry in *:*) ! command -v "${entry#*:}" >/dev/null || continue ;; esac
		case $installed in *"i $package "*) ;; *) printf ' %s' "$package" ;; esac
	done
}

required=$(list_missing "$wanted")
optional=$(list_missing "$optional")
missing=$required$optional
[ -n "$missing" ] || exit 0

give_up() {
	[ -z "$optional" ] || echo "setup.sh: $1; tests that need these packages will be skipped:$optional" >&2
	[ -n "$required" ] || exit 0
	echo "setup.sh: $1; please have these packages installed:$required" >&2
	exit 1
}

if ! command -v apt-get >/dev/null; then
	give_up "this is not Debian"
elif [ "$(id -u)" = 0 ]; then
	as_root="env"
elif command -v sudo >/dev/null; then
	as_root="sudo"
else
	give_up "neither root nor sudo here"
fi

echo "installing:$missing"
log=$(mktemp)
trap 'rm -f "$log"' EXIT
apt="$as_root DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=300"
# shellcheck disable=SC2086 # lists of words on purpose
if ! { $apt update && $apt install -y --no-remove --no-install-recommends $missing; } </dev/null >"$log" 2>&1; then
	tail -n 20 "$log" >&2
	give_up "apt failed"
fi
