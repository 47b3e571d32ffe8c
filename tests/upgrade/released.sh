#!/bin/sh
# released.sh debug|release [COMMIT]: builds a release from the history, once, and prints its tree in the cache.
#   The default is the newest release.
# released.sh list: the commits of all releases, oldest first.
# Exit code 2: git is not installed, or this clone lacks the commit.
releases="f73277c b62d9f9 18147f7f"
if [ "$1" = list ]; then
	echo "$releases"
	exit 0
fi
released=${2:-${releases##* }}
cd "$(dirname "$0")/../.." || exit 1
# A newer compiler's warnings must not stop a release from building; -O0 halves the time.
options="BUILD=$1 WARN= FLAGS_debug=-O0"
key=$({
	echo "$options static runtime"
	uname -m
	${CC:-gcc} --version
	pkg-config --modversion libevent_core libprotobuf-c openssl libcurl jose jansson rdkafka re2
} 2>&1 | sha256sum | cut -c 1-8)
entry=$(tests/lib/cache.py path releases)/$released-$key || exit 1
old=$entry/$released

# The clone may belong to another user; running its scripts already trusts it.
run_git() { git -c safe.directory="$(pwd -P)" "$@"; }

mkdir -p "$entry" && touch "$entry" || exit 1
exec 9>"$old.lock" && flock 9 || exit 1
if [ -e "$old.built" ]; then
	echo "$old"
	exit 0
fi
if ! [ -d "$old" ]; then
	if ! command -v git >/dev/null; then
		echo "git is not installed"
		exit 2
	elif ! why=$(run_git cat-file -e "$released^{commit}" 2>&1); then
		echo "no commit $released here (git fetch --unshallow brings it): $(echo "$why" | head -n 1)"
		exit 2
	fi
	mkdir -p "$old.new" && run_git archive "$released" | tar -x -C "$old.new" && mv "$old.new" "$old" || exit 1
fi
# Whatever make was told about this tree is not for that one.
unset MAKEFLAGS MAKELEVEL MFLAGS CFLAGS CPPFLAGS LDFLAGS
# A release's package script fails on a libstdc++ that is not Debian's, as that of GCC 16.
mkdir -p "$old.static" && ln -sf "$(${CC:-gcc} -print-file-name=libstdc++.a)" "$old.static" || exit 1
LDFLAGS="-L$old.static -static-libgcc" make -C "$old" -j"$(nproc)" $options \
	"build/$1/weir" "build/$1/weir-broker" "build/$1/weir-controller" >"$old.log" 2>&1 || {
	tail -n 30 "$old.log" >&2
	echo "$released does not build"
	exit 1
}
touch "$old.built"
rm -rf "$old/build/$1/obj" "$old/build/$1"/*.a
echo "$old"
