#!/bin/sh
# run_fuzz.sh DIR NAME SECONDS [save]: runs the libFuzzer targets of DIR whose name contains NAME,
# starting from their seeds in tests/fuzz/seeds.  A finding stays in build/fuzz/findings.
# With `save`, short inputs that reach code which the seeds do not reach are added to the seeds.
dir=$1 name=$2 seconds=$3 save=$4
passed=0 failed=0
mkdir -p build/fuzz/findings

# unpack_seeds FILE DIRECTORY
unpack_seeds() {
	mkdir -p "$2"
	[ -f "$1" ] || return 0
	n=0
	while read -r line; do
		n=$((n + 1))
		echo "$line" | base64 -d >"$2/seed-$n"
	done <"$1"
}

# save_seeds TARGET CORPUS FILE
save_seeds() {
	kept=$(mktemp -d)
	unpack_seeds "$3" "$kept"
	"$1" -set_cover_merge=1 -use_counters=0 -max_len=1024 -verbosity=0 "$kept" "$2" 2>/dev/null
	for seed in "$kept"/*; do base64 -w 0 "$seed" && echo; done | LC_ALL=C sort -u >"$3"
	rm -r "$kept"
}

for t in "$dir"/*; do
	[ -x "$t" ] && [ ! -d "$t" ] || continue
	case $t in *"$name"*) ;; *) continue ;; esac
	base=${t##*/}
	seeds=tests/fuzz/seeds/$base.txt corpus=build/fuzz/corpus/$base
	unpack_seeds "$seeds" "$corpus"
	if "$t" -max_total_time="$seconds" -print_final_stats=0 -verbosity=0 -timeout=10 -rss_limit_mb=2048 \
		-artifact_prefix="build/fuzz/findings/$base-" "$corpus"; then
		[ -z "$save" ] || save_seeds "$t" "$corpus" "$seeds"
		echo "PASS fuzz/$base"
		passed=$((passed + 1))
	else
		echo "FAIL fuzz/$base see build/fuzz/findings"
		failed=$((failed + 1))
	fi
done
echo "$passed passed, $failed failed, 0 skipped"
[ $failed -eq 0 ] && [ $passed -gt 0 ]
