#!/bin/sh
# sysroot.sh DIR PACKAGE...: unpacks Debian's arm64 packages and their dependencies into DIR.
# apt works on a private state directory, so this needs no root and the host's packages stay as
# they are.
set -eu
root=$1
shift
[ "$(cat "$root/packages" 2>/dev/null)" != "$*" ] || exit 0

state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
mkdir -p "$state/lists/partial" "$state/archives/partial"
: >"$state/status"
run_apt() {
	apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 \
		-o Dir::State="$state" -o Dir::State::status="$state/status" -o Dir::Cache="$state" \
		-o Debug::NoLocking=true -o APT::Sandbox::User="$(id -un)" "$@"
}
echo "fetching for arm64: $*"
# A third-party source without arm64 packages may fail; a missing package fails the next step.
run_apt update || :
run_apt install -y --download-only --no-install-recommends "$@" >/dev/null

rm -rf "$root"
mkdir -p "$root/usr/lib"
ln -s usr/lib "$root/lib"
for deb in "$state"/archives/*.deb; do
	dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink -C "$root"
done
# An absolute link would lead to the host's files.
find "$root/usr/lib" -lname '/*' | while read -r link; do
	ln -sfnr "$root$(readlink "$link")" "$link"
done
echo "$*" >"$root/packages"
