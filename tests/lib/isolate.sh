#!/bin/sh
# isolate.sh [--online] COMMAND...: runs a test with its own temporary directory and, where the kernel
# permits it, its own mounts and network.  --online keeps the machine's network, for downloads.
# Tests that share a network rely on the port blocks of tests/e2e/lib/ports.py.
# ISOLATE=no uses no namespaces.  The temporary files stay after a failure, or with KEEP=1.
ip=$(PATH=$PATH:/usr/sbin:/sbin command -v ip) || ip=false

if [ "$1" = --inside ]; then
	case $2 in *--net*) $ip link set lo up || exit ;; esac
	shift 2
	# The capabilities of a user namespace would override file permissions.
	[ "$(id -u)" = 0 ] || exec setpriv --inh-caps=-all --ambient-caps=-all "$@"
	exec "$@"
fi

network=--net mounts=--mount user=
if [ "$1" = --online ]; then
	network=
	shift
fi
# Only root's tests mount file systems.
[ "$(id -u)" = 0 ] || mounts='' user="--map-current-user --keep-caps"
[ "$ISOLATE" != no ] || network='' mounts=''

# A chroot may permit only the network namespace, and a container none.
# shellcheck disable=SC2086 # lists of options
for namespaces in "$network $mounts" "$network" "$mounts"; do
	if [ -n "${namespaces# }" ] && unshare $user $namespaces "$0" --inside "$namespaces" true 2>/dev/null; then
		set -- unshare $user $namespaces "$0" --inside "$namespaces" "$@"
		break
	fi
done

# The name is short because socket paths are limited.  Some tests change to another user.
TMPDIR=$(mktemp -d -t weir.XXXX) && chmod 1777 "$TMPDIR" || exit
export TMPDIR
"$@"
status=$?
if [ $status = 0 ] && [ -z "$KEEP" ]; then
	rm -rf --one-file-system "$TMPDIR"
else
	rmdir "$TMPDIR" 2>/dev/null || echo "temporary files are in $TMPDIR" >&2
fi
exit $status
