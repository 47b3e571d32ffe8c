/* chaos_plan_test.c - plan files, and the schedules that follow from them. */
#include "controller/cli/chaos/schedule.h"
#include "controller/cli/chaos/workload/workload.h"
#include "tests/lib/test.h"

static struct arena mem;
static struct chaos_plan plan;
static char reason[1024];

static bool parse_bytes(struct str text)
{
	struct text why;

	arena_fini(&mem);
	arena_init(&mem, 1 << 24);
	text_init(&why, reason, sizeof(reason));
	return chaos_plan_parse(&mem, text, &plan, &why);
}

static bool parse(const char *text)
{
	return parse_bytes(str_of(text)) || FAIL("%s: %s", text, reason);
}

TEST(every_key_reaches_the_plan)
{
	if (!parse("description=mine\nduration=120\nrounds=4\nbrokers=5\ncontrollers=1\nrate=70\n"
		   "workloads=groups,reassignment\nacks=1\npartitions=7\nreplication.factor=2\n"
		   "topic.min.insync.replicas=2\nnode.num.io.threads=3\ntargets=leader\n"
		   "faults=pause@controller,cut\nfault.duration=1s..2s\nquiet.duration=5ms\n"
		   "recovery.timeout=9s\nhook.timeout=8s\nhook.cut.inject=a=1 "
		   "b\nhook.cut.undo=c\n"))
		return;
	EXPECT_Z(plan.description, "mine");
	EXPECT(plan.duration_ms == 120000 && plan.rounds == 4 && plan.rate == 70 && plan.acks == 1);
	EXPECT(plan.n_brokers == 5 && plan.n_controllers == 1);
	EXPECT(plan.workloads == WORKLOAD_GROUPS && plan.reassigns);
	EXPECT(plan.partitions == 7 && plan.replication_factor == 2);
	EXPECT_Z(plan.topic_configs[0], "min.insync.replicas=2");
	EXPECT_Z(plan.node_options[0], "num.io.threads=3");
	EXPECT(!plan.topic_configs[1] && !plan.node_options[1]);
	EXPECT(plan.n_targets == 1 && plan.targets[0] == TARGET_LEADER);
	EXPECT(plan.n_faults == 2 && plan.faults[0].target == TARGET_CONTROLLER);
	EXPECT_Z(plan.faults[0].type->name, "pause");
	EXPECT_Z(plan.faults[1].hook->inject, "a=1 b");
	EXPECT_Z(plan.faults[1].hook->undo, "c");
	EXPECT(plan.fault_duration.min_ms == 1000 && plan.fault_duration.max_ms == 2000);
	EXPECT(plan.quiet_duration.min_ms == 5 && plan.quiet_duration.max_ms == 5);
	EXPECT(plan.recovery_timeout_ms == 9000 && plan.hook_timeout_ms == 8000);
}

TEST(a_hook_replaces_the_fault_of_its_name)
{
	if (parse("faults=kill\nhook.kill.inject=a\nhook.kill.undo=b"))
		EXPECT(plan.faults[0].hook && !plan.faults[0].type);
}

TEST(encodings_case_and_separators_do_not_matter)
{
	static const char text[] = "Duration : 5S\r\nFAULTS = Kill@Leader; pause\r\n";
	char utf16[2 * sizeof(text)] = "\xff\xfe";
	struct str files[] = { STR(text),
			       STR("\xef\xbb\xbf"
				   "duration=5s\rfaults=kill@leader pause,"),
			       { utf16, sizeof(utf16) } };

	for (size_t i = 0; text[i]; i++)
		utf16[2 + 2 * i] = text[i];
	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		if (!EXPECT(parse_bytes(files[i])))
			continue;
		EXPECT(plan.duration_ms == 5000 && plan.n_faults == 2);
		EXPECT_EQ(plan.faults[0].target, TARGET_LEADER);
		EXPECT_Z(plan.faults[1].name, "pause");
	}
}

TEST(errors_name_the_line_and_the_cause)
{
	static const char *const cases[][2] = {
		{ "# nothing\n", "the plan is empty" },
		{ "rate=10\nfualts=kill", "line 2: fualts: unknown key; did you mean faults?" },
		{ "min.insync.replicas=2", "begin with topic." },
		{ "faults=kill,explode\nrate=10", "line 1: faults: \"explode\" is neither" },
		{ "faults=kill@me", "there is no target \"me\"" },
		{ "faults=kill-unreplicated@controller", "a fault of brokers" },
		{ "rate=1", "from 10 to" },
		{ "rate=10\nrate=20", "line 2: rate: is set twice" },
		{ "topic.a=1\ntopic.A=2", "is set twice" },
		{ "duration=1 minute", "write 500ms" },
		{ "duration=", "write 500ms" },
		{ "node.nosuch=1", "no such option" },
		{ "duration=0s", "longer than 0" },
		{ "duration=99999999999999w", "at most a day" },
		{ "fault.duration=3s..1s", "shorter time first" },
		{ "acks=0", "all or 1" },
		{ "acks=1", "transactions need acks=all" },
		{ "controllers=2", "1, 3 or 5" },
		{ "workloads=deletion", "at least one of" },
		{ "targets=", "at least one of" },
		{ "node.log.dirs=/srv", "sets this option itself" },
		{ "node.a=1\\nlog.dirs=/srv", "line break" },
		{ "faults=x\nhook.x.inject=a", "hook.x.undo is missing" },
		{ "hook.x.inject=a\nhook.x.undo=b", "faults=x" },
		{ "hook.x=a", "hook.NAME.inject" },
		{ "\\u001b[2J=1", "\\x1b[2J: unknown key" },
		{ "rate=\\u12", "line 1: \\u must" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (parse_bytes(str_of(cases[i][0])) || !strstr(reason, cases[i][1]))
			FAIL("%s: got \"%s\", want \"%s\"", cases[i][0], reason, cases[i][1]);
}

TEST(lists_have_a_limit)
{
	char bytes[1024];
	struct text t;

	text_init(&t, bytes, sizeof(bytes));
	text_printf(&t, "faults=");
	for (int i = 0; i < PLAN_LIST_MAX; i++)
		text_printf(&t, "kill,");
	parse(bytes);
	text_printf(&t, "kill");
	EXPECT(!parse_bytes(str_of(bytes)) && strstr(reason, "the limit is 64"));
}

TEST(every_fault_is_in_a_builtin_plan)
{
	const struct fault_type *type;

	for (int i = 0; (type = chaos_get_fault_type(i)); i++) {
		bool is_used = false;

		for (const struct builtin_plan *one = builtin_plans; one->name && parse(one->text);
		     one++)
			for (int f = 0; f < plan.n_faults; f++)
				is_used |= plan.faults[f].type == type;
		if (!is_used)
			FAIL("no built-in plan has %s", type->name);
	}
}

static void check_step(const struct schedule_step *step)
{
	EXPECT(step->fault_ms >= 1000 && step->fault_ms <= 3000);
	EXPECT(step->quiet_ms >= 10 && step->quiet_ms <= 20);
	if (step->fault == &plan.faults[0])
		EXPECT_EQ(step->target, TARGET_LEADER);
	else if (step->fault == &plan.faults[3])
		EXPECT_EQ(step->target, TARGET_BROKER);
	else
		EXPECT(step->target == TARGET_ANY || step->target == TARGET_CONTROLLER);
}

TEST(each_round_has_every_fault_once)
{
	struct schedule_step step;

	if (!parse("faults=kill@leader,stop,pause,kill-unreplicated\ntargets=any,controller\n"
		   "rounds=5\nquiet.duration=10ms..20ms"))
		return;
	for (uint64_t seed = 0; seed < 100; seed++) {
		unsigned seen = 0;

		for (int32_t i = 0; i < 20 && EXPECT(schedule_get_step(&plan, seed, i, &step));
		     i++) {
			check_step(&step);
			seen = (i % 4 ? seen : 0) | 1u << (step.fault - plan.faults);
			EXPECT_EQ(__builtin_popcount(seen), i % 4 + 1);
		}
		EXPECT(!schedule_get_step(&plan, seed, 20, &step));
	}
	if (parse("faults="))
		EXPECT(!schedule_get_step(&plan, 1, 0, &step));
}

static const char *describe_schedule(uint64_t seed)
{
	struct schedule_step step;
	struct text t;

	text_init(&t, arena_must(&mem, 256), 256);
	for (int32_t i = 0; schedule_get_step(&plan, seed, i, &step); i++)
		text_printf(&t, "%s %d, ", step.fault->name, (int)step.fault_ms);
	return t.at;
}

/* The literal keeps a seed's schedule the same on every compiler and in later releases. */
TEST(the_seed_alone_decides_the_schedule)
{
	if (!parse("faults=kill,stop,pause\nrounds=2"))
		return;
	const char *other = describe_schedule(8);

	EXPECT(strcmp(describe_schedule(7), other) != 0);
	EXPECT_Z(describe_schedule(7),
		 "kill 2490, stop 1465, pause 1682, stop 2762, pause 1017, kill 2585, ");
}
