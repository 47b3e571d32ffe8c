# Weir.  `make help` lists the targets; everything is built below build/.
#
# One object rule, sources found by folder: a new .c file needs no edit here.
#   BUILD=release|debug|asan|ubsan|asanubsan|tsan|fuzz    CC=gcc|clang-19    T=part-of-a-test's-name    V=1

BUILD ?= release
ifeq ($(origin CC),default)
CC := $(shell sh deploy/compiler.sh)
else
CC_SUFFIX := $(if $(findstring clang,$(CC)),-clang)
endif
MAKEFLAGS += --no-builtin-rules --no-print-directory
.SUFFIXES:
.SECONDARY:
.DELETE_ON_ERROR:

is_clang := $(findstring clang,$(CC))
B   := build/$(BUILD)$(if $(filter-out fuzz,$(BUILD)),$(CC_SUFFIX))
GEN := build/gen
PREFIX ?= /usr/local

Q := $(if $(V),,@)
say = $(if $(V),,@printf '  %-4s %s\n' $(1) $@)

# ---- flags -------------------------------------------------------------------------------------

WARN := -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wstrict-prototypes -Wmissing-prototypes \
	-Wswitch-enum -Wimplicit-fallthrough -Wformat=2 -Wundef -Wvla -Werror
ifneq ($(is_clang),)
# clang counts every enum as unsigned, and the macros of librdkafka as ours; gcc checks the rest
WARN += -Wno-sign-conversion -Wno-gnu-statement-expression
endif
ifneq ($(filter-out release debug,$(BUILD)),)
ifeq ($(is_clang),)
# The sanitizers' checks confuse gcc's reasoning about values; release builds keep these on.
WARN += -Wno-maybe-uninitialized -Wno-format-truncation -Wno-stringop-overflow -Wno-restrict
endif
endif
cc_has = $(shell echo 'int x;' | $(CC) -Werror $(1) -x c -c -o /dev/null - 2>/dev/null && echo $(1))
HARDEN := -fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 \
	$(call cc_has,-fstack-clash-protection) $(call cc_has,-fcf-protection=full) \
	$(call cc_has,-mbranch-protection=standard) $(call cc_has,-ftrivial-auto-var-init=zero)
SAN_address := -fsanitize=address
SAN_undefined := -fsanitize=undefined -fno-sanitize-recover=all

FLAGS_release   = -O2 $(HARDEN)
FLAGS_debug     = -Og
FLAGS_asan      = -O1 $(SAN_address)
FLAGS_ubsan     = -O1 $(SAN_undefined)
# The tables for UBSan's messages are 40 % of the cost of a start, and tests start tens of
# thousands.  So this build traps, and reports only the stack; BUILD=ubsan also names the fault.
FLAGS_asanubsan = -O1 $(SAN_address) $(SAN_undefined) -fsanitize-undefined-trap-on-error
# clang would merge the traps of a function, and the report would have no line number.
FLAGS_asanubsan += $(if $(is_clang),-Xclang -mllvm -Xclang -ubsan-unique-traps)
FLAGS_tsan      = -O0 -fsanitize=thread
FLAGS_fuzz      = -O1 $(SAN_address) $(SAN_undefined) -fsanitize=fuzzer-no-link
MODE := $(FLAGS_$(BUILD))
# A sanitizer's report needs only line numbers, and full debug information slows the build.
DEBUG_INFO ?= $(if $(filter release debug,$(BUILD)),-g,-g1)
ifeq ($(MODE),)
$(error BUILD=$(BUILD) is unknown: release, debug, asan, ubsan, asanubsan, tsan or fuzz)
endif

# What a goal lacks is installed, or named, before anything else is tried: the tests' packages as
# tests/run.sh does it, the compiler's never without being asked.
PKGS := libevent_core libprotobuf-c zlib liblz4 libzstd libpcre2-8 openssl
PKGS += libcurl jose jansson rdkafka expat
GOALS := $(or $(MAKECMDGOALS),all)
ifeq ($(MAKELEVEL),0)
ifneq ($(filter e2e combined interop% tier-stores upgrade pages packages perf% fuzz fuzz-save sim-chance format changed,$(GOALS)),)
$(shell sh deploy/setup.sh build test $(if $(filter packages interop% tier-stores perf-app perf-damage perf-schemas perf-groups perf-txn perf-share perf-outage,$(GOALS)),clients) \
	$(if $(filter perf-sick,$(GOALS)),sick) >&2)
endif
ifneq ($(filter unit lint e2e combined interop% tier-stores upgrade pages packages hosts perf% mutants chaos% changed,$(GOALS)),)
ifneq ($(shell sh tests/lib/venv.sh >&2 && echo ok),ok)
$(error the tests' Python libraries could not be installed)
endif
endif
ifneq ($(filter-out clean help format quick test ci demo uninstall,$(GOALS)),)
LACKS := $(strip $(shell for t in $(firstword $(CC)) pkg-config protoc protoc-c; do \
		command -v $$t >/dev/null || echo $$t; done; \
	for p in $(PKGS) re2 krb5-gssapi; do pkg-config --exists $$p 2>/dev/null || echo $$p; done; \
	echo '\#include <cstddef>' | $(CC) -x c++ -E - >/dev/null 2>&1 || echo g++; \
	echo '\#include <snappy-c.h>' | $(CC) -E - >/dev/null 2>&1 || echo snappy))
ifneq ($(LACKS),)
$(error missing here: $(LACKS). On Debian `deploy/setup.sh build` installs them)
endif
endif
endif
export PATH := $(CURDIR)/build/venv/bin:$(PATH)
PKG_CFLAGS := $(shell pkg-config --cflags $(PKGS) 2>/dev/null)
PKG_LIBS   := $(shell pkg-config --libs $(PKGS) 2>/dev/null) -lgssapi_krb5 -lkrb5 -lsnappy -lpthread -lm
# RE2 is linked statically, and with it Abseil where it needs that: their shared libraries have other
# names in each Debian release, and one package serves them all.  Only programs that call it get it.
RE2_CFLAGS := $(shell pkg-config --cflags re2 2>/dev/null)
RE2_LIBS   := $(shell pkg-config --libs re2 2>/dev/null)
PKG_LIBS   += -Wl,--start-group $(patsubst -lre2,-l:libre2.a,$(patsubst -labsl_%,-l:libabsl_%.a,$(RE2_LIBS))) \
	-Wl,--end-group
# So is the compiler's runtime in a release, because GCC 16's is not in Debian.
PKG_LIBS   += $(if $(filter release,$(BUILD)),-l:libstdc++.a -static-libgcc,-lstdc++) -lm

CPPFLAGS += -D_GNU_SOURCE -I. -I$(GEN) $(PKG_CFLAGS)
CFLAGS   += -std=gnu23 $(DEBUG_INFO) $(MODE) -fPIE -fno-plt -fno-omit-frame-pointer -ffile-prefix-map=$(CURDIR)=.
# Compute as on x86, where char is signed and a * b + c is rounded twice.
MACHINE  := $(shell $(CC) -dumpmachine 2>/dev/null)
CFLAGS   += $(if $(filter x86_64%,$(MACHINE)),,-fsigned-char -ffp-contract=off)
ifeq ($(BUILD),asanubsan)
# Without hardening, a start needs few relocations.
LDFLAGS  += -no-pie
# gcc's shared runtime is slower: each of its hooks looks up thread-local data.
LDFLAGS  += $(if $(is_clang),,-static-libasan)
LDFLAGS  += -Wl,--wrap=__asan_register_globals,--wrap=__asan_unregister_globals
SANITIZER_OBJECTS := $(B)/obj/tests/sanitizer/options.o $(B)/obj/tests/sanitizer/globals.o
LAZY_LIBRARIES := $(if $(filter x86_64%,$(MACHINE)),$(B)/obj/tests/sanitizer/lazy_libraries.o $(B)/lazy/calls.o)
else
LDFLAGS  += -pie -Wl,-z,relro,-z,now,-z,separate-code
endif
LDFLAGS  += $(filter -fsanitize=address -fsanitize=undefined -fsanitize=thread,$(MODE)) \
	-Wl,-z,noexecstack,--as-needed
# Our functions must not replace those of the same name in a shared library: Jansson has json_object.
LDFLAGS  += -Wl,--exclude-libs,libcommon.a:libbroker.a:libcontroller.a:libcli.a:libstdc++.a:libgcc_eh.a

# ccache is used where it is installed and can write; CCACHE= turns it off.  No object contains the
# checkout's path, so all checkouts share their objects.
ifeq ($(origin CCACHE),undefined)
CCACHE := $(shell { d=$$(ccache -k cache_dir) && mkdir -p "$$d" && test -w "$$d"; } 2>/dev/null && echo ccache)
endif
export CCACHE_NOHASHDIR := 1

# ---- what there is -----------------------------------------------------------------------------

find_c = $(sort $(shell find $(1) -name '*.c' 2>/dev/null))
obj = $(patsubst %.c,$(B)/obj/%.o,$(1))

MSGS   := $(sort $(wildcard proto/kafka/*.msg))
PROTOS := $(sort $(wildcard proto/cluster/*.proto))
KGEN_C := $(sort $(wildcard proto/kgen*.c))
PB_C   := $(patsubst proto/%.proto,$(GEN)/%.pb-c.c,$(PROTOS))
ifneq ($(and $(MSGS),$(KGEN_C)),)
KAFKA_MK := $(GEN)/kafka.mk
endif

COMMON_C     := $(call find_c,common)
BROKER_C     := $(filter-out broker/main.c,$(call find_c,broker))
CONTROLLER_C := $(call find_c,controller/core controller/server)
PRELOAD_C    := controller/cli/chaos/preload/preload.c
CLI_C        := $(filter-out controller/cli/main.c $(PRELOAD_C),$(call find_c,controller/cli))
HAS_TESTS    := $(wildcard tests/lib/test.c)
TEST_C       := $(filter %_test.c,$(call find_c,tests/unit tests/wire tests/story tests/e2e))
TESTLIB_C    := $(filter-out %_test.c,$(call find_c,tests/lib tests/unit tests/wire tests/story tests/perf/lib))
FUZZ_C       := $(sort $(wildcard tests/fuzz/*.c))
# A program of its own per file.
TOOL_C       := $(filter-out %_test.c,$(wildcard tests/perf/*.c tests/e2e/*.c tests/sanitizer/faults.c))
SIM_C        := $(call find_c,tests/sim)

PROGRAMS := $(if $(wildcard broker/main.c),$(B)/weir-broker) \
	$(if $(wildcard controller/main.c),$(B)/weir-controller) \
	$(if $(wildcard controller/cli/main.c),$(B)/weir) \
	$(if $(wildcard tests/sim/main.c),$(B)/weir-sim)
TESTS    := $(patsubst %.c,$(B)/%,$(TEST_C))
TOOLS    := $(patsubst %.c,$(B)/%,$(TOOL_C))
FUZZERS  := $(patsubst %.c,$(B)/%,$(FUZZ_C))
# Those of the paths that contain one of the words of T.
pick      = $(if $(T),$(sort $(foreach word,$(T),$(foreach t,$(1),$(if $(findstring $(word),$(t)),$(t))))),$(1))

.PHONY: all gen debug release test unit wire story e2e interop upgrade pages packages deb sim sim-swarm sim-mirror sim-scenes sim-schedules sim-nightly sim-twice sim-chance mutants fuzz perf perf-released perf-stalls perf-coord perf-tls perf-versus perf-groups perf-txn perf-outage perf-metrics asan ubsan tsan \
	quick changed test-syntax fuzz-save fuzz-replay perf-throttles perf-mirror perf-share perf-sustained perf-metadata \
	sim-balancer sim-tiered perf-balance perf-damage perf-sick perf-app perf-schemas perf-tier tier-stores \
	interop-mirror arm64 lint format run demo install uninstall clean help ci check tests tools fuzzers
.DEFAULT_GOAL := all

all: $(PROGRAMS) ## build the programs into build/$(BUILD)/
	@:

# ---- generated sources -------------------------------------------------------------------------
# kgen compiles all schemas at once; only files whose text changed are replaced, so that editing
# one schema does not rebuild the tree.  kafka.mk names them, and make rereads itself when it is new.

QUIET_GOALS := clean help format uninstall quick
ifneq ($(KAFKA_MK),)
ifeq ($(filter $(QUIET_GOALS),$(MAKECMDGOALS)),)
-include $(KAFKA_MK)
endif
endif
GEN_C := $(GEN_KAFKA_C) $(PB_C)
GEN_H := $(GEN_C:.c=.h)

$(GEN)/kgen: $(KGEN_C) $(wildcard proto/*.h)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) -std=gnu23 -D_GNU_SOURCE -O1 -g -I. $(WARN) -o $@ $(KGEN_C)

$(GEN)/kafka.mk: $(GEN)/kgen $(MSGS) proto/kafka
	@rm -rf $(GEN)/kafka.new && mkdir -p $(GEN)/kafka $(GEN)/kafka.new
	$(call say,GEN)
	$(Q)$(GEN)/kgen $(GEN)/kafka.new $(MSGS)
	@cd $(GEN) && for f in $$(cd kafka && ls); do [ -e kafka.new/$$f ] || rm -f kafka/$$f; done; \
	for f in $$(cd kafka.new && ls); do \
		cmp -s kafka.new/$$f kafka/$$f || mv kafka.new/$$f kafka/$$f; done; rm -rf kafka.new
	@echo "GEN_KAFKA_C := $$(cd $(GEN) && ls kafka/*.c | sed 's,^,$(GEN)/,' | tr '\n' ' ')" > $@

$(GEN)/cluster/%.pb-c.c $(GEN)/cluster/%.pb-c.h: proto/cluster/%.proto
	@mkdir -p $(@D)
	$(call say,GEN)
	$(Q)protoc --proto_path=proto/cluster --c_out=$(@D) $<

gen: $(GEN_C) $(GEN_H) ## generate C from proto/
	@:

# ---- objects, libraries, programs --------------------------------------------------------------

$(B)/obj/$(GEN)/cluster/%.o: $(GEN)/cluster/%.c | $(GEN_H)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CCACHE) $(CC) $(CPPFLAGS) $(CFLAGS) -w -MMD -MP -c -o $@ $<

$(B)/obj/%.o: %.c | $(GEN_H)
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CCACHE) $(CC) $(CPPFLAGS) $(CFLAGS) $(WARN) -MMD -MP -c -o $@ $<

# The C compiler's driver compiles the one C++ file, so CC alone chooses the toolchain.
$(B)/obj/%.o: %.cc
	@mkdir -p $(@D)
	$(call say,CXX)
	$(Q)$(CCACHE) $(CC) -I. $(RE2_CFLAGS) $(filter-out -std=%,$(CFLAGS)) -std=gnu++23 -fno-exceptions -fno-rtti \
		$(if $(is_clang),-fno-sanitize=function) -Wall -Wextra -Werror -MMD -MP -c -o $@ $<

# Under the sanitizers a test program takes longer to optimize than to run.
ifeq ($(BUILD),asanubsan)
$(B)/obj/tests/%_test.o: CFLAGS += -Og
endif

# The assembler includes these files.  A compiler cache may not see that, so their checksum is a flag.
CONSOLE_FILES := $(sort $(wildcard common/web/console/*))
$(B)/obj/common/web/console.o: $(CONSOLE_FILES)
$(B)/obj/common/web/console.o: private CPPFLAGS += -DCONSOLE_SUM=$(firstword $(shell cat $(CONSOLE_FILES) </dev/null | cksum))

# weir chaos preloads this library into its nodes, and carries it as an array of bytes.
$(B)/preload/image.o: $(PRELOAD_C) controller/cli/chaos/preload_control.h
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) -std=gnu23 -D_GNU_SOURCE -I. -O2 $(WARN) -fPIC -shared -s -Wl,-z,relro,-z,now,-z,noexecstack \
		-o $(@D)/preload.so $<
	@printf '%s\n' 'const unsigned char preload_image[] = {' '#embed "preload.so"' '};' \
		'const __SIZE_TYPE__ preload_image_bytes = sizeof(preload_image);' >$(@D)/image.c
	$(Q)$(CC) $(CFLAGS) -c -o $@ $(@D)/image.c

LIBCOMMON := $(B)/libcommon.a
LIBBROKER := $(B)/libbroker.a
LIBCONTROLLER := $(B)/libcontroller.a
LIBCLI  := $(B)/libcli.a
LIBTEST := $(B)/libtest.a
LIBSIM  := $(B)/libsim.a
LIBS_ALL := $(LIBTEST) $(LIBBROKER) $(LIBCLI) $(LIBCONTROLLER) $(LIBCOMMON)

$(LIBCOMMON): $(call obj,$(COMMON_C) $(GEN_C)) $(B)/obj/common/meta/re2_binding.o
$(LIBBROKER): $(call obj,$(BROKER_C))
$(LIBCONTROLLER): $(call obj,$(CONTROLLER_C))
$(LIBCLI): $(call obj,$(CLI_C)) $(B)/preload/image.o
$(LIBTEST): $(call obj,$(TESTLIB_C))
$(LIBSIM): $(call obj,$(filter-out tests/sim/main.c,$(SIM_C)))
$(B)/lib%.a:
	@mkdir -p $(@D) && rm -f $@
	@ar rcs $@ $^

define link
@mkdir -p $(@D)
$(call say,LD)
$(Q)$(CC) $(CFLAGS) $(LDFLAGS) -o $@ $(filter %.o,$^) -Wl,--start-group $(filter %.a,$^) -Wl,--end-group \
	$(PKG_LIBS)
endef

# One stub for each function that Weir calls in the two libraries; curl_setup_* are its own.
$(B)/lazy/calls.o: tests/sanitizer/lazy_calls.S $(LIBCOMMON) $(LIBCLI)
	@mkdir -p $(@D)
	$(call say,AS)
	@nm -uj $(filter %.a,$^) | sed -n 's/^\(curl\|rd_kafka\)_.*/stub &/p' | grep -v ' curl_setup_' | \
		sort -u >$(@D)/lazy_names.inc
	$(Q)$(CC) -I$(@D) -c -o $@ $<

# lld links the hundreds of test programs in a fraction of the time.  Shipped programs never use it.
LLD := $(if $(filter x86_64%,$(MACHINE)),$(wildcard /usr/lib/llvm-19/bin/ld.lld))
$(TESTS) $(TOOLS) $(FUZZERS): private LDFLAGS += $(if $(LLD),-B$(dir $(LLD)) -fuse-ld=lld)
$(PROGRAMS) $(TESTS) $(TOOLS) $(FUZZERS): $(SANITIZER_OBJECTS)
$(B)/weir-broker $(B)/weir: $(LAZY_LIBRARIES)
$(B)/weir-broker: $(B)/obj/broker/main.o $(LIBBROKER) $(LIBCOMMON)
	$(link)
$(B)/weir-controller: $(B)/obj/controller/main.o $(LIBCONTROLLER) $(LIBCOMMON)
	$(link)
$(B)/weir: $(B)/obj/controller/cli/main.o $(LIBCLI) $(LIBBROKER) $(LIBCONTROLLER) $(LIBCOMMON)
	$(link)
$(B)/weir-sim: $(call obj,$(SIM_C) tests/lib/image_compare.c) $(filter-out $(LIBTEST),$(LIBS_ALL))
	$(link)
ifeq ($(BUILD),fuzz)
$(B)/tests/fuzz/%: $(B)/obj/tests/fuzz/%.o $(LIBS_ALL)
	@mkdir -p $(@D)
	$(call say,LD)
	$(Q)$(CC) $(CFLAGS) $(LDFLAGS) -fsanitize=fuzzer -o $@ $< -Wl,--start-group $(filter %.a,$^) \
		-Wl,--end-group $(PKG_LIBS)
else
$(FUZZERS): $(B)/obj/tests/fuzz/lib/replay.o
endif
$(B)/tests/story/follower_test $(B)/tests/story/txn_test: $(LIBSIM)
$(B)/tests/%: $(B)/obj/tests/%.o $(LIBS_ALL)
	$(link)

# Not among the tools, so that only perf-sick needs libfuse.
$(B)/tests/perf/delayed_file: tests/perf/faulty/delayed_file.c
	@mkdir -p $(@D)
	$(call say,CC)
	$(Q)$(CC) -std=gnu23 -D_GNU_SOURCE -O2 $(WARN) -o $@ $< -lfuse3

tests: $(TESTS) ## build every C test program
	@:
tools: $(TOOLS) ## build the programs of tests/perf and tests/e2e
	@:
fuzzers: $(FUZZERS)
	@:

# ---- running -----------------------------------------------------------------------------------

unit_T  := $(call pick,$(filter $(B)/tests/unit/%,$(TESTS)) $(wildcard tests/perf/*_test.py))
wire_T  := $(call pick,$(filter $(B)/tests/wire/%,$(TESTS)))
story_T := $(call pick,$(filter $(B)/tests/story/%,$(TESTS)))

JOBS ?= $(shell nproc)
# Tests of real processes mostly wait.  Without namespaces, each needs a port block of tests/e2e/lib/ports.py.
# Sanitized nodes need more CPU, and one that starves for a second is fenced.
JOBS_PER_CORE := $(if $(filter release debug,$(BUILD)),3,2)
WAITING_JOBS ?= $(shell echo $$(($(JOBS_PER_CORE) * ($(JOBS) < 4 ? $(JOBS) : 4))))
# Of several goals one may have no test that T and N name.
run = BUILD=$(abspath $(B)) MAY_BE_EMPTY=$(word 2,$(MAKECMDGOALS)) tests/lib/run_programs.sh
e2e_T := $(call pick,$(wildcard tests/e2e/*.py tests/e2e/*.sh) $(filter $(B)/tests/e2e/%,$(TESTS)))

unit: $(unit_T) ## run the unit tests; T=replica runs those whose path says so
	@$(run) $(JOBS) $^
wire: $(wire_T) ## round trips, cuts and bit flips over every (api, version)
	@$(run) $(JOBS) $^
story: $(story_T) ## golden narratives
	@$(run) $(JOBS) $^
e2e: all tools $(e2e_T) ## real processes and real clients; T= picks
	@$(run) $(WAITING_JOBS) $(e2e_T)
interop: all $(B)/tests/e2e/store_driver ## clients and tools that others wrote, from their registries; T= picks
	@TEST_TIMEOUT=7200 $(run) $(JOBS) $(call pick,$(wildcard tests/interop/*.py))
tier-stores: all $(B)/tests/e2e/store_driver ## tiered storage on MinIO and SeaweedFS, with kills and a restore; needs micromamba
	@TEST_TIMEOUT=7200 $(run) 1 tests/interop/tier_stores.py
interop-mirror: all ## mirrors of Apache Kafka 4.4 and 2.8, with kills, a promotion and the way back
	@TEST_TIMEOUT=7200 $(run) 1 $(call pick,$(wildcard tests/interop/kafka_mirror_*.py))
upgrade: all ## the released version's clusters, directories and scripts with these programs
	@BUILD=$(abspath $(B)) WAITING_JOBS=$(WAITING_JOBS) tests/upgrade/run.sh $(T)
pages: all ## every command in the pages, as a reader types it
	@BUILD=$(abspath $(B)) tests/lib/isolate.sh --online tests/pages/run.py $(T)
packages: deb ## what deploy/ brings onto machines: installed, upgraded, removed, loaded
	@$(run) $(JOBS) $(call pick,$(wildcard tests/packages/*.py))
.PHONY: hosts
hosts: deb ## the package and the pages on several hosts that systemd has booted
	@$(run) 2 $(call pick,$(wildcard tests/hosts/*.py))
arm64: $(B)/weir-sim ## cross-build; unit tests and simulator seeds under qemu-user; T= picks, SEEDS=
	@B=$(B) tests/arm64/run.sh
ifdef SEED
sim: $(B)/weir-sim
	@$< $(SEED)
else
sim: ## simulated clusters: 2,000 seeds, and 500 under sanitizers; SEED= one of them
	@$(MAKE) sim-swarm N=2000
	@$(MAKE) BUILD=asanubsan sim-swarm SEED=5000 N=500
endif
sim-nightly: $(B)/weir-sim ## 10,000 seeds, and every rare branch taken
	@$< $(or $(SEED),1) --seeds $(or $(N),10000) --jobs $(JOBS) --brief --marks
sim-swarm: $(B)/weir-sim ## many of them: N= seeds from SEED= on
	@$< $(or $(SEED),1) --seeds $(or $(N),30) --jobs $(JOBS) --brief
sim-mirror: $(B)/weir-sim ## two clusters and a mirror between them: N= seeds from SEED= on
	@$< --mirror $(or $(SEED),1) --seeds $(or $(N),30) --jobs $(JOBS) --brief
sim-balancer: $(B)/weir-sim ## clusters with balancer.mode=auto: N= seeds from SEED= on
	@$< $(or $(SEED),1) --seeds $(or $(N),30) --jobs $(JOBS) --brief --balancer yes
sim-tiered: $(B)/weir-sim ## clusters with tiered storage: N= seeds from SEED= on
	@$< $(or $(SEED),1) --seeds $(or $(N),30) --jobs $(JOBS) --brief --tiered yes
sim-scenes: $(B)/weir-sim ## short stories with a known end
	@$< --scenes --jobs $(JOBS)
sim-schedules: $(B)/weir-sim ## faults that found a bug once: tests/sim/schedules
	@$< --schedules tests/sim/schedules
sim-twice: $(B)/weir-sim ## the same, each seed two times: both runs must be equal
	@$< $(or $(SEED),1) --seeds $(or $(N),50) --jobs $(JOBS) --brief --twice
sim-chance: $(B)/weir-sim ## sources of chance put into a copy of the tree: lint, hash or valgrind catches each
	@tests/sim/mutants/nondeterminism.sh
mutants: ## known bugs put back, one at a time: the simulator must find each; BUG= picks some
	@tests/sim/mutants/mutants.sh $(BUG)
.PHONY: combined
combined: all ## drawn sequences of operations on two real clusters: N= seeds from SEED= on; SHRINK=no
	@BUILD=$(abspath $(B)) tests/lib/isolate.sh tests/combined/run.py --regressions --seed $(or $(SEED),1) \
		--count $(or $(N),200) --jobs $(WAITING_JOBS) $(if $(filter no,$(SHRINK)),--no-shrink)
.PHONY: chaos chaos-mutants
chaos: all ## every plan of weir chaos: 300 faults or more, and no anomaly; T= picks plans
	@BUILD=$(abspath $(B)) tests/chaos/run.py $(T)
chaos-mutants: all ## brokers that lose, duplicate and tear: weir chaos must catch each; BUG= picks some
	@tests/chaos/mutants.sh $(BUG)
fuzz fuzz-save: ## libFuzzer, F=name of a target, S=seconds for each; fuzz-save adds to the seeds
	@$(MAKE) BUILD=fuzz CC=clang-19 fuzzers
	@tests/lib/run_fuzz.sh build/fuzz/tests/fuzz "$(F)" "$(or $(S),30)" $(findstring save,$@)
fuzz-replay: $(FUZZERS) ## each fuzz target on its seeds in tests/fuzz/seeds
	@$(run) $(JOBS) $^

quick: ## the check for every edit: lint, unit tests, scenes, 50 seeds, one real cluster
	@env -u MAKEFLAGS -u MAKELEVEL tests/run.sh quick
changed: ## the steps of tests/run.sh that your changes can affect; SINCE=commit, LIST=1 only names them
	@env -u MAKEFLAGS -u MAKELEVEL make -j$(JOBS) BUILD=release all
	@env -u MAKEFLAGS -u MAKELEVEL tests/lib/changed.py $(if $(LIST),--list) $(SINCE)
test: ## install what is needed, build, run everything; ends with `N passed, N failed, N skipped`
	tests/run.sh
ci: ## what the project demands of every change
	.ci/run
debug release: ## build the programs that way
	@$(MAKE) BUILD=$@ all
asan ubsan tsan: ## unit, wire and story under that sanitizer
	@$(MAKE) BUILD=$@ unit wire story

perf: all tools ## weir bench against the machine's own floor
	BUILD=$(abspath $(B)) tests/perf/run.py $(ARGS)
perf-released: all tools ## the same load by turns with the released version
	BUILD=$(abspath $(B)) tests/perf/run.py --beside released flat one
perf-sustained: all tools ## 10 GB beside the last release and Apache Kafka; memory after a burst; a clean stop
	BUILD=$(abspath $(B)) tests/perf/sustained.py
perf-stalls: all tools ## where the slowest hundred writes of a run waited; needs perf and root
	BUILD=$(abspath $(B)) tests/perf/stalls.py
perf-cpu: all ## where the brokers' CPU time goes, by record size and connections; needs perf and root
	BUILD=$(abspath $(B)) tests/perf/cpu.py
perf-coord: all tools ## coordinators of groups: loading, heartbeats, kills
	for what in load members kill; do BUILD=$(abspath $(B)) tests/perf/coord_$$what.py || exit; done
perf-tls: all tools ## what TLS costs: the same load in the clear and with it, by turns
	BUILD=$(abspath $(B)) tests/perf/tls.py
perf-throttles: all ## the rate that a throttled move achieves
	BUILD=$(abspath $(B)) tests/perf/throttles.py
perf-schemas: all ## decoding Avro, Protobuf and JSON Schema records, beside confluent-kafka in Python
	BUILD=$(abspath $(B)) tests/perf/schemas.py
perf-balance: all ## produce latency during the balancer's moves, and during the same moves without a throttle
	BUILD=$(abspath $(B)) tests/perf/balance.py
perf-tier: all tools ## tiered storage: replay, produce latency, a new replica, memory; needs micromamba; ARGS=--help
	BUILD=$(abspath $(B)) tests/perf/tier.py $(ARGS)
perf-metadata: all ## what one metadata change of each kind costs among few and among many
	BUILD=$(abspath $(B)) tests/perf/metadata.py
perf-scale: all ## what a partition costs when there are 100, 1,000 and 10,000
	BUILD=$(abspath $(B)) tests/perf/scale.py
perf-versus: all tools ## the same clients against Apache Kafka and Weir
	BUILD=$(abspath $(B)) tests/perf/versus.py
perf-app: all $(B)/tests/perf/floor_cluster ## keyed records to many partitions, beside an earlier release, Apache Kafka and a floor; ARGS=--help
	BUILD=$(abspath $(B)) tests/perf/app.py $(ARGS)
perf-mirror: all tools ## mirroring beside MirrorMaker 2: bytes per CPU second, lag; idle partitions
	BUILD=$(abspath $(B)) tests/perf/mirror.py
perf-compact: all tools ## compaction: beside Apache Kafka's cleaner, and beside producers
	BUILD=$(abspath $(B)) tests/perf/compact.py
perf-damage: all ## what verified reads cost, and how long a repair blocks a consumer
	BUILD=$(abspath $(B)) tests/perf/damage.py
perf-groups: all tools ## consumer groups: how long a join, a leave, a death take; commits; beside Apache Kafka
	BUILD=$(abspath $(B)) tests/perf/groups.py
perf-txn: all tools ## transactions: how long one takes, how many a second, readers; beside Apache Kafka
	BUILD=$(abspath $(B)) tests/perf/txn.py
perf-share: all ## share groups: records per CPU second, latency, a held record; beside Apache Kafka
	BUILD=$(abspath $(B)) tests/perf/share.py
perf-outage: all ## how long Java, librdkafka and franz-go wait for a paused or cut-off leader; needs root
	BUILD=$(abspath $(B)) tests/perf/outage.py
perf-sick: all $(B)/tests/perf/delayed_file $(B)/tests/perf/handover ## hung, slow and busy disks, and a slow network; needs root; ARGS=--help
	BUILD=$(abspath $(B)) tests/perf/sick.py $(ARGS)
perf-metrics: all tools ## what it costs to be watched, with 40,000 partitions and 1,000 groups
	BUILD=$(abspath $(B)) tests/perf/metrics.py

lint: tests gen all ## layers, purity, headers, size of functions, files and folders, unused exports, format
	@B=$(B) CC="$(CC)" CPPFLAGS="$(CPPFLAGS)" tests/lint/run.sh
format: ## clang-format for .c files; long lines of headers are wrapped
	@find common broker controller proto tests -name '*.c' | xargs clang-format-19 -i
	@find common broker controller proto tests -name '*.h' | xargs tests/lint/wrap.py

check: all tests tools ## everything compiles
	@echo "1 passed, 0 failed, 0 skipped"
test-syntax: gen ## the compiler's warnings about test programs and fuzz targets, without a build
	@CC="$(CC)" CPPFLAGS="$(CPPFLAGS) $(WARN)" tests/lint/stamps.py syntax $(TEST_C) $(TESTLIB_C) $(call find_c,tests/fuzz)
	@echo "1 passed, 0 failed, 0 skipped"

run: all ## a local cluster: one controller and three brokers
	$(B)/weir local up
demo: ## kill the leader in the middle of a million records, lose nothing
	deploy/demo.sh
VERSION = $(shell sed -n 's/.*WEIR_VERSION "\(.*\)"/\1/p' common/base/version.h)
SHARE = $(DESTDIR)$(PREFIX)/share
UNITS = $(DESTDIR)$(PREFIX)/lib/systemd/system
# Called by these names, weir takes Kafka's flags and prints Kafka's layout.
COMPAT = $(PREFIX)/lib/weir/kafka-compat
KAFKA_TOOLS := kafka-topics kafka-configs kafka-leader-election kafka-reassign-partitions kafka-metadata-quorum \
	kafka-consumer-groups kafka-groups kafka-get-offsets kafka-acls kafka-transactions kafka-broker-api-versions kafka-storage
PAGES = $(shell find -L * -name build -prune -o \( -name '*.md' -o -name '*.png' \) -print)
install: all ## programs into $(PREFIX)/bin; weir(1), completions, pages into share, units into lib/systemd
	install -d $(DESTDIR)$(PREFIX)/bin $(SHARE)/man/man1 $(SHARE)/man/man8 $(SHARE)/bash-completion/completions \
		$(SHARE)/zsh/site-functions $(SHARE)/fish/vendor_completions.d
	install -m 755 $(PROGRAMS) $(DESTDIR)$(PREFIX)/bin
	$(B)/weir man >$(SHARE)/man/man1/weir.1
	for m in deploy/man/*.8; do sed 's/^\.Os$$/.Os Weir $(VERSION)/' $$m >$(SHARE)/man/man8/$${m##*/}; done
	$(B)/weir completion bash >$(SHARE)/bash-completion/completions/weir
	$(B)/weir completion zsh >$(SHARE)/zsh/site-functions/_weir
	$(B)/weir completion fish >$(SHARE)/fish/vendor_completions.d/weir.fish
	install -d $(DESTDIR)$(COMPAT)
	install -d $(SHARE)/doc/weir $(UNITS)
	install -m 644 deploy/configs/*.properties $(SHARE)/doc/weir
	install -D -m 644 -t $(SHARE)/weir/prometheus $(addprefix deploy/prometheus/,alerts.yml kafka_mixin.yml prometheus.yml)
	install -D -m 644 -t $(SHARE)/weir/grafana deploy/grafana/*.json
	for f in $(PAGES); do install -D -m 644 $$f $(SHARE)/doc/weir/$$f; done
	for u in deploy/systemd/*; do sed 's,/usr/,$(PREFIX)/,' $$u >$(UNITS)/$${u##*/}; done
	for t in $(KAFKA_TOOLS); do ln -sf $(PREFIX)/bin/weir $(DESTDIR)$(COMPAT)/$$t.sh; done
uninstall: ## remove what install has put there; options and data stay
	rm -f $(addprefix $(DESTDIR)$(PREFIX)/bin/,$(notdir $(PROGRAMS))) $(SHARE)/man/man1/weir.1 \
		$(addprefix $(SHARE)/man/man8/,$(notdir $(wildcard deploy/man/*.8))) \
		$(addprefix $(UNITS)/,$(notdir $(wildcard deploy/systemd/*))) $(SHARE)/bash-completion/completions/weir \
		$(SHARE)/zsh/site-functions/_weir $(SHARE)/fish/vendor_completions.d/weir.fish
	rm -rf "$(SHARE)/doc/weir" "$(SHARE)/weir" "$(DESTDIR)$(PREFIX)/lib/weir"
deb: all ## build/weir_VERSION_ARCH.deb, for this release of Debian and later ones
	@rm -rf build/deb
	@$(MAKE) install PREFIX=/usr DESTDIR=$(abspath build/deb) >/dev/null
	@deploy/debian/package.sh $(abspath build/deb) build
clean: ## remove build/
	rm -rf build
help: ## this list
	@sed -n 's/^\([a-z][a-z0-9 -]*\):[^#]*## \(.*\)/\1\t\2/p' Makefile | \
		awk -F'\t' '{ printf "  %-18s %s\n", $$1, $$2 }'

-include $(shell find $(B)/obj -name '*.d' 2>/dev/null)
