#!/bin/sh
# Cross-builds for arm64 and tests under qemu-user: the unit tests, then the simulator, whose seeds
# must run exactly as in the native build.  Called by `make arm64` with B set to the native build.
# T= picks unit tests by path; SEEDS= is the number of seeds (30).
set -u
out=build/arm64
sysroot=$PWD/$out/sysroot
jobs=${JOBS:-$(nproc)}

sh deploy/setup.sh build arm64 || exit 1
tests/arm64/sysroot.sh "$sysroot" libcurl4-openssl-dev libjose-dev libjansson-dev libexpat1-dev libre2-dev \
	libevent-dev libprotobuf-c-dev zlib1g-dev liblz4-dev \
	libzstd-dev libsnappy-dev libpcre2-dev libssl-dev libkrb5-dev librdkafka-dev || exit 1

tests=$(find tests/unit -name '*_test.c' | grep -F -- "${T:-}" | sed "s,^,$out/,; s,\\.c\$,," | sort)
# shellcheck disable=SC2086 # a list of words
PKG_CONFIG_SYSROOT_DIR=$sysroot PKG_CONFIG_LIBDIR=$sysroot/usr/lib/aarch64-linux-gnu/pkgconfig \
	make -j"$jobs" B=$out CC="clang-19 --target=aarch64-linux-gnu --sysroot=$sysroot" all $tests || exit 1

# The runner starts programs directly, so each gets a script that starts it in the emulator.
# The emulated processor has no pointer authentication, which would make it five times slower.
rm -rf $out/qemu
for program in $tests $out/weir-sim; do
	wrapper=$out/qemu/${program#"$out"/}
	mkdir -p "${wrapper%/*}"
	printf '#!/bin/sh\nexec qemu-aarch64 -cpu neoverse-n1 -L "%s" "%s" "$@"\n' \
		"$sysroot" "$PWD/$program" >"$wrapper"
	chmod +x "$wrapper"
done

# The exhaustive tests take minutes in the emulator.
export TEST_SECONDS="${TEST_SECONDS:-3000}" TEST_TIMEOUT="${TEST_TIMEOUT:-3600}"
export NATIVE_SIM="$B/weir-sim" ARM64_SIM=$out/qemu/weir-sim
# shellcheck disable=SC2046 # a list of words
tests/lib/run_programs.sh "$jobs" $(find $out/qemu -name '*_test') tests/arm64/seeds.sh
