#!/bin/sh
# run_programs.sh JOBS PROGRAM...: runs test programs and scripts, JOBS of them at a time.
# N selects tests inside each program.  When a program ends, its verdicts are shown; all of its output
# if it failed, runs alone, or V is set.  The last line is `N passed, N failed, N skipped`.  Finding no test at all
# is a failure, since a name was probably mistyped, unless MAY_BE_EMPTY is set.
lib=$(dirname "$0")

# name_duration PROGRAM: the file with the seconds that the program took last time.
name_duration() {
	echo "$DURATIONS/${BUILD##*/}-$(echo "${1##*tests/}" | tr / _)"
}

# sort_programs PROGRAM...: the longest first, so that none runs alone at the end.  Those that have
# never run come before all others, the largest first.
sort_programs() {
	stat -c '%s %n' "$@" | while read -r size program; do
		read -r seconds 2>/dev/null <"$(name_duration "$program")" || seconds=99999
		echo "$seconds $size $program"
	done | sort -k 1,1rn -k 2,2rn | cut -d ' ' -f 3-
}

# needs_registries PROGRAM: whether it may download clients or tools.
needs_registries() {
	case $1 in
	*tests/interop/* | *tests/packages/* | *tests/hosts/*) ;;
	*.py) grep -qE '^from (lib\.kafka_dump|lib\.s3|apps)\b' "$1" ;;
	*) return 1 ;;
	esac
}

# run_program PROGRAM: appends its counts to $RESULTS/counts.
run_program() {
	out=$(mktemp "$RESULTS/out.XXXXXX")
	started=$(date +%s)
	needs_registries "$1" && online=yes || online=
	{
		# The kernel divides the CPU among sessions, so one test's clients cannot starve another's.
		"$lib/isolate.sh" ${online:+--online} setsid -w timeout -k 10 "${TEST_TIMEOUT:-900}" \
			"$1" ${N:+"$N"} </dev/null 2>&1
		echo $? >"$out.status"
	} | if [ "$IS_ALONE" ]; then tee "$out"; else cat >"$out"; fi
	status=$(cat "$out.status") problem='' seconds=$(($(date +%s) - started))
	[ -n "$N" ] || echo $seconds 2>/dev/null >"$(name_duration "$1")"
	if [ "$status" != 0 ]; then
		problem="exit code $status"
	elif [ -z "$N" ] && ! grep -aqE '^(PASS|FAIL|SKIP) |^[0-9]+ passed, ' "$out"; then
		status=1 problem="ran no test"
	fi
	awk -v status="$status" -f "$lib/count.awk" "$out" | tee -a "$RESULTS/counts" >"$out.counts"
	read -r passed failed skipped <"$out.counts"
	{
		flock 9
		[ "$failed" = 0 ] && [ -z "$V" ] && shown='^\(PASS\|SKIP\) ' || shown=
		[ "$IS_ALONE" ] || grep -a "$shown" "$out"
		[ "$status" = 0 ] || grep -aq '^FAIL ' "$out" || echo "FAIL ${1##*tests/} $problem"
		printf '%-44s %4d passed, %d failed, %d skipped (%d s)\n' "${1##*tests/}" "$passed" "$failed" \
			"$skipped" $seconds
	} 9>"$RESULTS/lock"
}

if [ "$1" = --one ]; then
	run_program "$2"
	exit 0
fi

jobs=$1
shift
RESULTS=$(mktemp -d) IS_ALONE=
[ $# -gt 1 ] || IS_ALONE=yes
DURATIONS=$("$lib/cache.py" path durations 2>/dev/null) || DURATIONS=$RESULTS
export RESULTS IS_ALONE DURATIONS
trap 'rm -rf "$RESULTS"' EXIT
trap 'exit 130' INT TERM
: >"$RESULTS/counts"
[ $# = 0 ] || sort_programs "$@" | xargs -d '\n' -n 1 -P "$jobs" "$0" --one
awk -v programs=$# -v may_be_empty="$MAY_BE_EMPTY" '
	{ passed += $1; failed += $2; skipped += $3 }
	END {
		if (NR < programs) {
			print "FAIL " programs - NR " of the programs gave no result"
			failed++
		} else if (passed + failed + skipped == 0 && !may_be_empty) {
			print "FAIL no test has such a name"
			failed++
		}
		printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
		exit failed > 0
	}' "$RESULTS/counts"
