#!/bin/sh
# run.sh [STEP...]: installs what is missing, builds, runs every test.  A bare Debian 12 or 13 will do.
#   lint     the rules of tests/lint; every known bug of `make mutants` still applies
#   plain    unit, wire and story tests on the release build
#   e2e      real processes and real clients on the release build
#   combined a few drawn sequences of operations on two real clusters, checked against a model
#   upgrade  clusters, directories and scripts of each release, taken over by this one
#   pages    every command in the pages, as a reader types it
#   packages the package under apt, alerts and dashboards under Prometheus, the console in a browser
#   hosts    the package and the pages on several hosts with real systemd
#   interop  applications on the client libraries, where their registries answer
#   clang    everything compiles with clang too
#   sim      simulated clusters: scenes, schedules, seeds, some of them twice, some sanitized
#   asan     unit, wire, story and e2e under AddressSanitizer and UndefinedBehaviorSanitizer
#   fuzz     the fuzz targets replay their seeds under the same sanitizers
#   tsan     code with threads, in unit tests and e2e with several shards, under ThreadSanitizer
# These are selections from the steps above:
#   quick    what `make quick` runs
#   sanitized-unit, sanitized-e2e   the two halves of asan and tsan
# E2E="WORD..." limits the e2e tests to the files whose path contains one of the words.
# Skips and failures are listed before the last line, `N passed, N failed, N skipped`.
# Logs are in build/test-logs.
cd "$(dirname "$0")/.." || exit 1
all_steps="lint plain e2e combined upgrade pages packages hosts interop clang sim asan fuzz tsan"
selections="quick sanitized-unit sanitized-e2e"
steps=${*:-$all_steps}
for step in $steps; do
	case " $all_steps $selections " in *" $step "*) continue ;; esac
	echo "run.sh: there is no step $step; the steps are: $all_steps $selections" >&2
	exit 2
done

# The time that an average core has worked since the boot.  No schedule makes a run shorter than its share.
read_busy_seconds() {
	awk -v hz="$(getconf CLK_TCK)" '$1 == "cpu" { ticks = $2 + $3 + $4 + $7 + $8 } /^cpu[0-9]/ { cores++ }
		END { printf "%d\n", ticks / hz / cores }' /proc/stat
}

began=$(date +%s) busy_before=$(read_busy_seconds)
[ "$steps" = quick ] || clients=clients
case " $steps " in *" hosts "*) hosts=hosts ;; *) hosts= ;; esac
sh deploy/setup.sh build test $clients $hosts && sh tests/lib/venv.sh || exit 1
export PATH="$PWD/build/venv/bin:$PATH"

# These limits only end tests that hang: sanitizers and a busy machine each cost a large factor.
export TEST_SECONDS=600 TEST_TIMEOUT=1800
part_seconds=5000 # an idle part also waits for the tests of real processes
logs=build/test-logs
rm -rf $logs && mkdir -p $logs || exit 1
: >$logs/counts
# While this file exists, tests of real processes are running, and the other parts yield the CPU.
busy=$logs/busy
priority=

# is_wanted STEPS: whether one of the comma-separated steps was asked for.
is_wanted() {
	for wanted in $steps; do
		case ",$1," in *",$wanted,"*) return 0 ;; esac
	done
	return 1
}

# show_failures LOG: the failed tests come last, so that a run that is cut short still names them.
show_failures() {
	tail -n 40 "$1" | grep -av '^PASS '
	grep -a '^FAIL ' "$1" | head -n 20 | cut -c 1-1000
}

# run_part STEPS NAME COMMAND...: runs the command if one of the steps is wanted, and records its counts.
run_part() {
	is_wanted "$1" || return 0
	name=$2 log=$logs/$2.log started=$(date +%s)
	shift 2
	# A background job ignores these two signals, and tests send them.
	env --default-signal=INT,QUIT timeout --foreground -k 10 $part_seconds $priority "$@" >"$log" 2>&1 </dev/null
	status=$?
	if [ "$(awk -v status=$status -f tests/lib/count.awk "$log")" = "0 0 0" ]; then
		echo "FAIL nothing was checked" >>"$log"
		status=1
	fi
	awk -v status=$status -f tests/lib/count.awk "$log" | tee -a $logs/counts | {
		read -r passed failed skipped
		[ "$failed" = 0 ] || show_failures "$log"
		echo "$name: $passed passed, $failed failed, $skipped skipped ($(($(date +%s) - started)) s)"
	}
	[ $status = 0 ] || grep -aq '^FAIL ' "$log" || echo "FAIL exit code $status" >>"$log"
	return $status
}

make="make -j$(nproc)"
asan="$make BUILD=asanubsan"
# The clang build is the ThreadSanitizer's, so one build serves two checks.
tsan="$make BUILD=tsan CC=clang-19"
# ThreadSanitizer needs the address layout that setarch -R gives on kernels with many random bits.
! setarch -R true 2>/dev/null || tsan="setarch -R $tsan"

# Everything is built first: no test competes with these compilers, and no two makes write the same file.
build_all() {
	run_part quick,lint,plain,e2e,combined,upgrade,pages,packages,hosts,interop,sim build $make check || return
	[ -d build/gen ] || $make gen >/dev/null || return
	run_part asan,sanitized-unit,sanitized-e2e,fuzz,sim asan-build $asan check fuzzers || return
	run_part clang,tsan,sanitized-unit,sanitized-e2e clang-build sh -c "$tsan all tools && echo PASS clang-build"
	is_wanted upgrade || return 0
	for release in ${RELEASES:-$(tests/upgrade/released.sh list)}; do
		tests/upgrade/released.sh debug "$release" >/dev/null 2>&1 || : # the upgrade part reports why
	done
}

run_static_checks() {
	priority="tests/lib/idle.py $busy"
	run_part lint,quick lint $make lint
	run_part lint,quick mutants-apply tests/sim/mutants/mutants.sh --check
	run_part lint,quick chaos-mutants-apply tests/chaos/mutants.sh --check
	run_part clang clang-tests $make CC=clang-19 test-syntax
	run_part sim sim-chance $make sim-chance
}

# The last part has the shortest jobs, so that all cores finish together.
run_simulations() {
	priority="tests/lib/idle.py $busy"
	run_part sim,quick sim-scenes $make sim-scenes
	run_part sim sim-schedules $make sim-schedules
	run_part sim sim-mirror $make sim-mirror N=20
	run_part sim sim-balancer $make sim-balancer N=24
	run_part sim sim-tiered $make sim-tiered N=200
	run_part sim sim-twice $make sim-twice SEED=100 N=50
	run_part sim asan-sim-mirror $asan sim-mirror SEED=21 N=4
	run_part sim asan-sim-balancer $asan sim-balancer SEED=25 N=4
	run_part sim asan-sim-tiered $asan sim-tiered SEED=201 N=20
	run_part sim asan-sim $asan sim-swarm SEED=5000 N=500
	run_part sim sim-swarm $make sim-swarm N=2000
	run_part quick sim-swarm $make sim-swarm N=50
}

# Unit tests compute all the time, so they do not run beside tests of real processes.
run_unit_tests() {
	run_part lint,quick runner-selftest tests/lib/selftest.py
	run_part combined,quick combined-model tests/combined/selftest.py
	run_part asan,sanitized-unit sanitizer-selftest tests/sanitizer/selftest.sh build/asanubsan/tests/sanitizer/faults
	for kind in unit wire story; do
		run_part plain,quick $kind $make $kind
		run_part asan,sanitized-unit asan-$kind $asan $kind
	done
	run_part fuzz fuzz-seeds $asan fuzz-replay
	run_part tsan,sanitized-unit tsan-unit $tsan unit T="unit/net unit/base/buf unit/env unit/rpc"
}

run_release_tests() {
	run_part quick e2e-smoke $make e2e T=smoke
	run_part e2e e2e $make e2e T="$E2E"
	run_part upgrade upgrade $make upgrade
	run_part combined combined $make combined N=12 SHRINK=no
	run_part pages pages $make pages
	run_part packages packages $make packages
	run_part hosts hosts $make hosts
	run_part interop interop $make interop T=app_
}

run_sanitized_tests() {
	run_part asan,sanitized-e2e asan-e2e $asan e2e T="$E2E"
	run_part tsan,sanitized-e2e tsan-e2e $tsan e2e T=acks
}

run_steps() {
	build_all || return
	: >$busy
	run_static_checks &
	run_simulations &
	run_unit_tests
	run_release_tests
	run_sanitized_tests
	rm $busy
	wait
}

# A shell's background jobs ignore Ctrl-C, so it is passed on to them.
trap 'trap "" TERM; kill 0; exit 130' INT
run_steps
tests/lib/cache.py trim
echo "took $(($(date +%s) - began)) s; the cores were busy for $(($(read_busy_seconds) - busy_before)) s"
for verdict in SKIP FAIL; do
	(cd $logs && grep -aH "^$verdict " ./*.log) | sed 's,^\./\([^:]*\)\.log:,\1: ,' | cut -c 1-400
done
awk '{ passed += $1; failed += $2; skipped += $3 }
	END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped; exit failed > 0 || NR == 0 }' $logs/counts
