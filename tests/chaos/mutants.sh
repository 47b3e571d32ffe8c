#!/bin/sh
# mutants.sh [NAME...]: `make chaos-mutants`.  Builds brokers that lose, duplicate and tear, each from a copy
# of the tree with one bug.  `weir chaos` must report that anomaly on their processes, and must pass the
# same plan without a bug.  --check: only whether the patches still apply.
cd "$(dirname "$0")/../.." || exit 1
dir=build/chaos-mutants
copy=$dir/tree
programs="build/release/weir build/release/weir-broker build/release/weir-controller"
only=$* passed=0 failed=0

# mutant NAME FIELD FILE PERL: the field of the verdict that must not be 0, and the patch.
# shellcheck disable=SC2016 # the variables are Perl's
list_mutants() {
	mutant acknowledges_before_replication lost broker/shard/serve/append.c \
		's/if \(c->acks != -1 \|\|/if (c->acks != -2 ||/'
	mutant appends_a_retry_again duplicated broker/core/partition/producer.c \
		's/return PRODUCER_DUPLICATE;/return PRODUCER_OK;/'
	mutant a_new_leader_aborts_what_was_committed torn_transactions broker/shard/serve/txn_marker.c \
		's/(\tif \(e == KERR_NONE && is_needed\()/\tc->marker.is_commit &= e != KERR_NONE || p->replica.leader_epoch == 0;\n$1/'
}

report() {
	echo "$1 chaos-mutant/$2 $3"
	if [ "$1" = PASS ]; then passed=$((passed + 1)); else failed=$((failed + 1)); fi
}

# run_chaos TREE NAME SEED: returns the exit code of weir chaos; its verdict is in $dir/NAME.json.
run_chaos() {
	"$1/build/release/weir" chaos run --plan tests/chaos/mutants.properties --seed "$3" \
		--dir "$dir/$2-$3" -o json >"$dir/$2.json" 2>"$dir/$2.log"
}

count_anomalies() {
	python3 -c 'import json, sys; print(json.load(sys.stdin)[sys.argv[1]])' "$2" <"$dir/$1.json" 2>/dev/null
}

# The bugs need a fault at the right moment, so each gets up to three seeds.
catch_mutant() {
	# shellcheck disable=SC2086 # a list of targets
	make -C $copy WARN= $programs >"$dir/$1.log" 2>&1 || { report FAIL "$1" "does not compile: $dir/$1.log"; return; }
	for seed in 1 2 3; do
		run_chaos $copy "$1" $seed
		status=$? count=$(count_anomalies "$1" "$2")
		[ $status = 1 ] && [ "${count:-0}" -gt 0 ] && { report PASS "$1" "seed $seed: $2 $count"; return; }
	done
	report FAIL "$1" "survived; see $dir/$1.json"
}

mutant() {
	case " ${only:-$1} " in *" $1 "* | " --check ") ;; *) return ;; esac
	if [ ! -f "$3" ] || perl -0pe "$4" "$3" | cmp -s - "$3"; then
		report FAIL "$1" "its line is not in $3 any more"
	elif [ "$only" = --check ]; then
		report PASS "$1" applies
	else
		perl -0pi -e "$4" "$copy/$3"
		catch_mutant "$1" "$2"
		cp "$3" "$copy/$3"
	fi
}

if [ "$only" != --check ]; then
	rm -rf $dir && mkdir -p $copy/build/release &&
		cp -a Makefile broker common controller deploy proto $copy && cp -a build/gen $copy/build &&
		cp -a build/release/obj build/release/*.a $copy/build/release || exit 1
fi
if [ -z "$only" ]; then
	if run_chaos . unchanged 1; then
		report PASS unchanged "has no anomaly"
	else
		report FAIL unchanged "fails without a bug; see $dir/unchanged.json"
	fi
fi
list_mutants
[ "$only" = --check ] || rm -rf $copy
echo "$passed passed, $failed failed"
[ $failed = 0 ] && [ $passed -gt 0 ]
