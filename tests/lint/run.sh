#!/bin/sh
# Everything the project demands of its text and its objects.  Called by `make lint` with B, CC and
# CPPFLAGS set, the objects built.  Ends with `N passed, N failed, N skipped`, counting checks.
lint=$(dirname "$0")
passed=0 failed=0 skipped=0
jobs=$(nproc)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
c_files=$(find common broker controller proto tests -name '*.c' 2>/dev/null | sort)
h_files=$(find common broker controller proto tests -name '*.h' 2>/dev/null | sort)

# verdict NAME: the check passes when $tmp/out, without the listed exceptions, is empty.
verdict() {
	awk 'NR == FNR { if ($0 !~ /^#/ && NF > 3) ok[$1 " " $2 " " $3] = 1; next }
	     !(($1 " " $2 " " $3) in ok)' "$lint/exceptions.txt" "$tmp/out" >"$tmp/left"
	if [ -s "$tmp/left" ]; then
		cat "$tmp/left"
		echo "FAIL lint/$1 see above"
		failed=$((failed + 1))
	else
		echo "PASS lint/$1"
		passed=$((passed + 1))
	fi
}
skip() {
	echo "SKIP lint/$1 $2"
	skipped=$((skipped + 1))
}

# count_script SCRIPT: runs a script of this folder that prints its own verdicts, and counts them.
count_script() {
	if [ ! -x /usr/bin/python3 ]; then
		skip "$1" "python3 is not installed"
		return
	fi
	"$lint/$1" >"$tmp/out" 2>&1 || grep -q '^FAIL ' "$tmp/out" ||
		echo "FAIL lint/$1 it ended without a verdict" >>"$tmp/out"
	cat "$tmp/out"
	passed=$((passed + $(grep -c '^PASS ' "$tmp/out")))
	failed=$((failed + $(grep -c '^FAIL ' "$tmp/out")))
	skipped=$((skipped + $(grep -c '^SKIP ' "$tmp/out")))
}

# An object whose source has moved away speaks for nobody.
find "$B/obj" -name '*.o' | while read -r o; do
	source=${o#"$B/obj/"}
	[ -e "${source%.o}.c" ] || [ -e "${source%.o}.cc" ] || rm -f "$o" "${o%.o}.d"
done

awk -f "$lint/layers.awk" "$lint/layers.txt" $c_files $h_files >"$tmp/out" 2>&1
verdict layers
awk -f "$lint/names.awk" $(echo "$h_files" | grep -v '^tests/\|^proto/') >"$tmp/out" 2>&1
verdict names
grep -nE '\bkafka_(open|dial)\(' $(printf '%s\n' $c_files $h_files | grep -v '^tests/\|^controller/cli/client/') 2>&1 |
	sed 's,$, (connect through controller/cli/client/cluster.h),' >"$tmp/out"
verdict one-client
awk -f "$lint/tidy.awk" $c_files $h_files >"$tmp/out" 2>&1
verdict tidy
sh "$lint/purity.sh" "$B/obj" "$PWD/$lint" >"$tmp/out" 2>&1
verdict purity
sh "$lint/discard.sh" "$B/obj" "$PWD/$lint/discard.txt" >"$tmp/out" 2>&1
verdict discard
# While a program is missing nobody can tell what it will use.
if [ -f broker/main.c ] && [ -f controller/main.c ] && [ -f controller/cli/main.c ]; then
	sh "$lint/singleuse.sh" "$B/obj" >"$tmp/out" 2>&1
	verdict singleuse
else
	skip singleuse "not every program is here"
fi

# log.level refuses areas that no line has, and must know those that some have.
grep -hozE 'log_(error|warn|info|debug)\([[:space:]]*"[a-z_]+"' $(echo "$c_files" | grep -v '^tests/') |
	tr '\0' '\n' | grep -o '"[a-z_]*"' | sort -u >"$tmp/areas"
sed -n '/areas\[\] = {/,/};/p' common/base/log_level.c | grep -o '"[a-z_]*"' | sort -u |
	diff "$tmp/areas" - | sed -n 's/^[<>]/common\/base\/log_level.c: areas and log lines differ:/p' >"$tmp/out"
verdict areas

if [ -x /usr/bin/python3 ]; then
	tests/pages/lint.py >"$tmp/out" 2>&1
	verdict pages
	"$lint/draw_order.py" $c_files $h_files >"$tmp/out" 2>&1
	verdict draw-order
	"$lint/cycles.py" "$B/obj" "$lint/cycles.txt" >"$tmp/out" 2>&1
	verdict cycles
else
	skip cycles "python3 is not installed"
	skip draw-order "python3 is not installed"
	skip pages "python3 is not installed"
fi

# A header compiles as the first and only include; *_rows.h are tables that others expand.
for h in $h_files; do echo "$h"; done | grep -v '_rows\.h$' | xargs -P "$jobs" -I{} sh -c \
	'echo "#include \"{}\"" | $CC -std=gnu11 $CPPFLAGS -Wall -Wextra -Wpedantic -Werror -x c -fsyntax-only -' \
	>"$tmp/out" 2>&1
verdict headers

if command -v clang-format-19 >/dev/null; then
	for f in $c_files; do echo "$f"; done | xargs -P "$jobs" -n 8 clang-format-19 --dry-run -Werror \
		>"$tmp/out" 2>&1
	grep -o '^[^:]*:[0-9]*' "$tmp/out" | sort -u >"$tmp/where"
	sed 's/$/: clang-format would change this (make format)/' "$tmp/where" >"$tmp/out"
	verdict format
else
	skip format "clang-format-19 is not installed"
fi

if command -v cppcheck >/dev/null; then
	mkdir -p build/cppcheck
	cppcheck --quiet -j "$jobs" --cppcheck-build-dir=build/cppcheck --std=c11 --inline-suppr \
		--enable=warning,portability --suppressions-list="$lint/cppcheck.txt" \
		--template='{file}:{line}: {id}: {message}' -I. -Ibuild/gen -D_GNU_SOURCE \
		$(echo "$c_files" | grep -v '^tests/') >"$tmp/out" 2>&1
	verdict cppcheck
else
	skip cppcheck "cppcheck is not installed"
fi

count_script new_files.py
count_script selftest.py

echo "$passed passed, $failed failed, $skipped skipped"
[ $failed -eq 0 ]
