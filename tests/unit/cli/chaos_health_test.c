/* chaos_health_test.c - health is blamed for an outage or an alarm only with complete evidence. */
#include "controller/cli/chaos/check/check.h"
#include "tests/lib/test.h"

#define SECOND INT64_C(1000000)
#define N_SECONDS 80
#define FAULT_AT 10

/* Two partitions, each with its own producer, reader and committer, which act once a second. */
struct scene {
	const char *name;
	int n_expected;
	int outage; /* seconds, from FAULT_AT on */
	int calm;   /* seconds of a calm cluster with an alarm, from FAULT_AT on */
	int odd_at; /* the second of a sample that says `odd` */
	enum history_outcome odd;
	int sample_gap, alive_gap; /* seconds without those events, from FAULT_AT + 5 on */
	int sample_seconds;        /* that each sample takes */
	bool has_one_victim, has_one_name, is_idle, is_refused, is_cut_short;
};

static struct history_reader reader;

static void add(int second, struct history_event e)
{
	e.at_us = second * SECOND;
	reader.line++;
	ASSERT(checker_add_event(&reader, &e));
}
#define ADD(second, what, ...)                                                                     \
	add(second, (struct history_event){ .kind = HISTORY_##what, __VA_ARGS__ })

static bool is_within(int second, int from, int length)
{
	return second >= from && second < from + length;
}

static void add_clients(const struct scene *s, enum health_subject failing, int p)
{
	int outage = s->has_one_victim && p ? 0 : s->outage, offset = 0;

	ADD(1, CLIENT, .client = p, .flags = HISTORY_WITNESS,
	    .name = p && !s->has_one_name ? STR("b") : STR("a"));
	ADD(1, ASSIGN, .client = p, .partition = p);
	for (int t = 1; t < N_SECONDS; t++) {
		bool fails = is_within(t, FAULT_AT, outage), is_refused = fails && s->is_refused;
		int ends[SUBJECT_CLUSTER] = { t, t, t }, value = 2 * t + p;
		enum history_outcome outcomes[SUBJECT_CLUSTER] = { HISTORY_OK };

		if (fails && s->is_idle)
			continue;
		if (is_refused && failing != SUBJECT_READS)
			outcomes[failing] = HISTORY_UNKNOWN;
		else if (fails)
			ends[failing] = FAULT_AT + outage;
		ADD(ends[SUBJECT_COMMITS], COMMIT, .client = p, .partition = p, .name = STR("g"),
		    .began_us = t * SECOND, .outcome = outcomes[SUBJECT_COMMITS]);
		ADD(ends[SUBJECT_WRITES], SEND, .client = p, .partition = p, .offset = offset,
		    .value = value, .began_us = t * SECOND, .outcome = outcomes[SUBJECT_WRITES]);
		if (outcomes[SUBJECT_WRITES] != HISTORY_OK)
			continue;
		if (ends[SUBJECT_READS] < N_SECONDS)
			ADD(i32_max(ends[SUBJECT_WRITES], ends[SUBJECT_READS]), READ, .client = p,
			    .partition = p, .offset = offset, .value = value);
		ADD(2 * N_SECONDS, READ, .client = 2, .partition = p, .offset = offset,
		    .value = value);
		offset++;
	}
	ADD(2 * N_SECONDS, READ_END, .client = 2, .partition = p, .offset = offset);
}

/* Backwards, because the order of these lines must not matter. */
static void add_samples(const struct scene *s, enum health_subject subject)
{
	for (int t = N_SECONDS; t > s->sample_seconds; t--) {
		if (!is_within(t, FAULT_AT + 5, s->alive_gap))
			ADD(t, ALIVE, .outcome = HISTORY_OK);
		if (is_within(t, FAULT_AT + 5, s->sample_gap))
			continue;
		for (enum health_subject i = 0; i < N_SUBJECTS; i++) {
			enum history_outcome usual =
				i == SUBJECT_CLUSTER ? HISTORY_FAILED : HISTORY_OK;

			ADD(t, HEALTH, .name = str_of(health_subject_names[i]),
			    .text = STR("cluster alarm"),
			    .began_us = (t - s->sample_seconds) * SECOND,
			    .outcome = t == s->odd_at && i == subject ? s->odd : usual);
		}
	}
}

static void check_scene(const struct scene *s, enum health_subject subject, enum anomaly_type type)
{
	reader = (struct history_reader){ .user = checker_new() };
	ADD(1, TOPIC, .partition = 2, .name = STR("t"));
	ADD(1, CLIENT, .client = 2, .flags = HISTORY_FINAL);
	for (int p = 0; p < 2; p++)
		add_clients(s, subject, p);
	add_samples(s, subject);
	if (s->calm)
		ADD(FAULT_AT + s->calm, CALM, .began_us = FAULT_AT * SECOND,
		    .outcome = HISTORY_UNKNOWN);
	if (!s->is_cut_short)
		ADD(2 * N_SECONDS, END, .outcome = HISTORY_OK);
	const struct check_result *r = checker_finish(reader.user, false);

	if (r->counts[type] != s->n_expected || r->n_anomalies != (s->n_expected ? 1u : 0u))
		FAIL("%s, %s: %d found; %s", s->name, health_subject_names[subject],
		     (int)r->counts[type], r->n_anomalies ? r->anomalies[0].examples[0] : "");
	else if (s->n_expected)
		EXPECT(r->status == CHECK_FAILED &&
		       strstr(r->anomalies[0].examples[0], health_subject_names[subject]));
	if (subject == SUBJECT_CLUSTER)
		EXPECT_EQ(r->health.n_alarms_judged, s->n_expected);
	else
		EXPECT_EQ(r->health.is_compared[subject], !s->has_one_name && !s->is_cut_short);
	checker_free(reader.user);
}

TEST(an_outage_counts_if_health_said_ok_for_ten_of_its_seconds)
{
	static const struct scene scenes[] = {
		{ "no outage", 0, .outage = 0 },
		{ "too short", 0, .outage = 9 },
		{ "long enough", 1, .outage = 10 },
		{ "until the end", 1, .outage = N_SECONDS },
		{ "repeated errors", 1, .outage = 12, .is_refused = true },
		{ "noticed", 0, .outage = 15, .odd_at = 17, .odd = HISTORY_FAILED },
		{ "unknown", 0, .outage = 15, .odd_at = 17, .odd = HISTORY_UNKNOWN },
		{ "noticed late", 1, .outage = 15, .odd_at = 21, .odd = HISTORY_FAILED },
		{ "slow samples", 0, .outage = 15, .odd_at = 21, .odd = HISTORY_FAILED,
		  .sample_seconds = 1 },
		{ "noticed and forgotten", 2, .outage = 30, .odd_at = 25, .odd = HISTORY_FAILED },
		{ "a short gap", 1, .outage = 15, .sample_gap = 4 },
		{ "a starved sampler", 0, .outage = 15, .sample_gap = 5 },
		{ "starved clients", 0, .outage = 15, .alive_gap = 3 },
		{ "one stuck client", 0, .outage = 30, .has_one_victim = true },
		{ "one client on two partitions", 0, .outage = 30, .has_one_name = true },
		{ "idle clients", 0, .outage = 30, .is_idle = true },
		{ "no end", 0, .outage = 30, .is_cut_short = true },
	};

	for (size_t i = 0; i < ARRAY_LEN(scenes); i++)
		for (enum health_subject subject = 0; subject < SUBJECT_CLUSTER; subject++)
			check_scene(&scenes[i], subject, ANOMALY_MISSED_OUTAGE);
}

TEST(an_alarm_counts_if_the_cluster_was_calm_for_thirty_of_its_seconds)
{
	static const struct scene scenes[] = {
		{ "never calm", 0, .calm = 0 },
		{ "too short", 0, .calm = 29 },
		{ "long enough", 1, .calm = 30 },
		{ "it ended", 0, .calm = 35, .odd_at = 39, .odd = HISTORY_OK },
		{ "no verdict", 0, .calm = 35, .odd_at = 25, .odd = HISTORY_UNKNOWN },
		{ "a starved sampler", 0, .calm = 35, .sample_gap = 5 },
	};

	for (size_t i = 0; i < ARRAY_LEN(scenes); i++)
		check_scene(&scenes[i], SUBJECT_CLUSTER, ANOMALY_LASTING_ALARM);
}

#define SICK "{\"healthy\":false,\"offline\":0,"

TEST(claims_are_read_from_new_and_released_verdicts)
{
	/* The initials of ok, failed and unknown, for writes, reads, commits and the cluster. */
	static const char *const cases[][2] = {
		{ "uuuu", "" },
		{ "uuuu", "[1]" },
		{ "uuuu", "{\"healthy\":\"yes\"}" },
		{ "oooo", "{\"healthy\":true}" },
		{ "fouf",
		  "{\"healthy\":true,\"writes\":\"failed\",\"reads\":\"ok\",\"commits\":1}" },
		{ "uuuf", SICK "\"under_min_isr\":0,\"writes\":\"unknown\"}" },
		{ "ouuf", SICK "\"under_min_isr\":0,\"findings\":[{\"check\":\"controllers\"}]}" },
		{ "uuuf", SICK "\"under_min_isr\":0,\"findings\":[{\"check\":\"connections\"}]}" },
		{ "uuuf", SICK "\"under_min_isr\":0,\"verdict\":\"UNKNOWN\"}" },
		{ "uuuf", SICK "\"under_min_isr\":1}" },
	};
	struct arena mem;

	arena_init(&mem, 1 << 20);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		char initials[N_SUBJECTS + 1] = "";
		struct health_sample sample;

		health_sample_parse(&mem, str_of(cases[i][1]), &sample);
		for (int k = 0; k < N_SUBJECTS; k++)
			initials[k] = "ofu"[sample.claims[k]];
		EXPECT_Z(initials, cases[i][0]);
	}
	arena_fini(&mem);
}
