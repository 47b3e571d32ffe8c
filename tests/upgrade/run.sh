#!/bin/sh
# run.sh [TEST]: each release, and the programs in $BUILD after it, on the same clusters.
# Releases are built from the history; where a clone lacks one, its tests are skipped.
# RELEASES chooses some.  tests/upgrade/COMMIT/ has the tests of what only that release stores.
cd "$(dirname "$0")/../.." || exit 1

test_release() {
	release=$1
	shift
	old=$(tests/upgrade/released.sh debug "$release") # unoptimized, they build in half the time
	case $? in
	0)
		if [ $# -gt 0 ]; then export N="$1"; fi
		# shellcheck disable=SC2046 # the names have no blanks
		RELEASED=$old MAY_BE_EMPTY=yes tests/lib/run_programs.sh "${WAITING_JOBS:-$(nproc)}" \
			$(ls tests/upgrade/*.py "tests/upgrade/$release"/*.py 2>/dev/null) | grep -av --line-buffered '^[0-9]* passed, '
		;;
	2) echo "SKIP upgrade $old" ;;
	*) echo "FAIL upgrade $old" ;;
	esac | sed -u "s,^\(PASS\|FAIL\|SKIP\) ,&$release/,"
}

for release in ${RELEASES:-$(tests/upgrade/released.sh list)}; do
	test_release "$release" "$@"
done | {
	passed=0 failed=0 skipped=0
	while IFS= read -r line; do
		echo "$line"
		case $line in
		"PASS "*) passed=$((passed + 1)) ;;
		"FAIL "*) failed=$((failed + 1)) ;;
		"SKIP "*) skipped=$((skipped + 1)) ;;
		esac
	done
	echo "$passed passed, $failed failed, $skipped skipped"
	[ $failed -eq 0 ] && [ $((passed + skipped)) -gt 0 ]
}
