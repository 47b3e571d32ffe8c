#!/bin/sh
# selftest.sh PROGRAM: the asanubsan build reports each fault of faults.c with its line, in the words
# that the tests look for in the servers' logs.
"$1" || { echo "FAIL sanitizer/none a correct run fails"; exit 1; }
status=0
for fault in overflow overrun global leak; do
	if ! report=$("$1" $fault 2>&1) && echo "$report" | grep -q 'ERROR: [A-Za-z]*Sanitizer' &&
		echo "$report" | grep -q 'faults\.c:[0-9]'; then
		echo "PASS sanitizer/$fault"
	else
		echo "FAIL sanitizer/$fault is not reported: $report"
		status=1
	fi
done
exit $status
