#!/bin/sh
# Everything the project demands of its text and its objects.  Called by `make lint` with B, CC and
# CPPFLAGS set, the objects built.  Ends with `N passed, N failed, N skipped`, counting checks.
lint=$(dirname "$0")
passed=0 failed=0 skipped=0
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
c_files=$(find common broker controller proto tests -name '*.c' 2>/dev/null | sort)
h_files=$(find common broker controller proto tests -name '*.h' 2>/dev/null | sort)

# verdict NAME: the check that has just run passes when $tmp/out, without the listed exceptions, is empty.
verdict() {
	status=$?
	[ $status = 0 ] || [ -s "$tmp/out" ] || echo "exit code $status without a finding" >"$tmp/out"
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

# check_stamped NAME PROGRAM FILE...: a check of stamps.py, which needs the program.
check_stamped() {
	name=$1
	for program in /usr/bin/python3 "$2"; do
		command -v "$program" >/dev/null || { skip "$name" "$program is not installed"; return; }
	done
	shift 2
	"$lint/stamps.py" "$name" "$@" >"$tmp/out" 2>&1
	verdict "$name"
}

if [ -z "$c_files" ] || [ -z "$h_files" ] || [ -z "$(find "$B/obj" -name '*.o' 2>/dev/null)" ]; then
	echo "FAIL lint no sources or no objects to check: run make lint at the top of the tree"
	exit 1
fi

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
"$lint/folders.sh" broker common controller deploy proto >"$tmp/out" 2>&1
verdict folders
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
grep -hozE 'log_((error|warn|info|debug)\([[:space:]]*|warn_if\([^";]*)"[a-z_]+"' \
	$(echo "$c_files" | grep -v '^tests/') |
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
check_stamped headers "${CC%% *}" $(echo "$h_files" | grep -v '_rows\.h$')
check_stamped format clang-format-19 $c_files
check_stamped cppcheck cppcheck $(echo "$c_files" | grep -v '^tests/')

count_script new_files.py
count_script selftest.py

echo "$passed passed, $failed failed, $skipped skipped"
[ $failed -eq 0 ]
