#!/bin/sh
# run.sh [TEST...]: the released programs, and those in $BUILD after them, on the same clusters.
# The released ones are built from the history; where a clone lacks it, the tests are skipped.
cd "$(dirname "$0")/../.." || exit 1

old=$(tests/upgrade/released.sh debug) # unoptimized, they build in half the time
case $? in
0) ;;
2)
	printf 'SKIP upgrade: %s\n0 passed, 0 failed\n' "$old"
	exit 0
	;;
*)
	printf 'FAIL upgrade: %s\n0 passed, 1 failed\n' "$old"
	exit 1
	;;
esac
export RELEASED="$old"
for t in tests/upgrade/*.py; do
	"$t" "$@"
done | {
	passed=0 failed=0
	while IFS= read -r line; do
		echo "$line"
		case $line in "PASS "*) passed=$((passed + 1)) ;; "FAIL "*) failed=$((failed + 1)) ;; esac
	done
	echo "$passed passed, $failed failed"
	[ $failed -eq 0 ] && [ $passed -gt 0 ]
}
