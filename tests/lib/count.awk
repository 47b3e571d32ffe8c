# count.awk - prints `PASSED FAILED SKIPPED` for the output of one test program, whose exit code is
# the variable `status`.  The program's last summary line counts; without one its verdict lines do.
/^PASS / { passed++ }
/^FAIL / { failed++ }
/^SKIP / { skipped++ }
/^[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?$/ { summary = $0 }
END {
	if (split(summary, word, " ")) {
		passed = word[1]
		failed = word[3]
		if (word[5] != "")
			skipped = word[5]
	}
	if (status != 0 && failed == 0)
		failed = 1
	print passed + 0, failed + 0, skipped + 0
}
