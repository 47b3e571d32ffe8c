#include "common/base/prng.h"
#include "controller/cli/backup/backup_retention.h"
#include "tests/lib/test.h"

#include <stdlib.h>
#include <time.h>

#define DAY_MS 86400000ll
#define START_MS 1703462400000ll /* 2023-12-25, before a new year and a leap day */
#define N 60
#define SEEDS 300

struct sample {
	struct backup_policy policy;
	struct backup_generation v[N];
};

static void draw_sample(struct sample *s, uint64_t seed, bool may_go_back)
{
	int64_t time_ms = START_MS;
	struct prng random;

	prng_seed(&random, seed);
	for (int rule = 0; rule < KEEP_RULES; rule++)
		s->policy.counts[rule] = i64_max((int64_t)prng_below(&random, 12) - 4, 0);
	for (int i = 0; i < N; i++) {
		uint64_t step_ms = prng_chance(&random, 1, 8) ? 50 * DAY_MS : DAY_MS;

		time_ms += (int64_t)prng_below(&random, step_ms);
		if (may_go_back && prng_chance(&random, 1, 10))
			time_ms -= 3 * DAY_MS;
		s->v[i] =
			(struct backup_generation){ i + 1, time_ms, prng_chance(&random, 1, 6), 0 };
	}
}

/* The C library's calendar is the reference. */
static long name_period(int rule, const struct backup_generation *g)
{
	time_t seconds = g->time_ms / 1000;
	char text[32];
	struct tm tm;

	gmtime_r(&seconds, &tm);
	EXPECT(strftime(text, sizeof(text),
			rule == KEEP_DAILY    ? "%Y%j"
			: rule == KEEP_WEEKLY ? "%G%V"
					      : "%Y%m",
			&tm));
	return strtol(text, NULL, 10);
}

TEST(each_rule_keeps_the_last_complete_generation_of_its_periods)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		struct sample s;

		draw_sample(&s, seed, true);
		backup_retention_select(&s.policy, s.v, N);
		for (int rule = KEEP_DAILY; rule < KEEP_RULES; rule++) {
			int64_t rank = 0;
			long periods[N];

			for (int i = N - 1; i >= 0; i--) {
				bool is_last = !s.v[i].is_partial;

				periods[i] = is_last ? name_period(rule, &s.v[i]) : -1;
				for (int later = i + 1; later < N; later++)
					is_last &= periods[later] != periods[i];
				rank += is_last;
				EXPECT_EQ((s.v[i].rules >> rule) & 1,
					  is_last && rank <= s.policy.counts[rule]);
			}
		}
	}
}

TEST(partial_generations_displace_no_complete_one_and_no_policy_keeps_all)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		int64_t n_complete = 0;
		struct sample s;

		draw_sample(&s, seed, true);
		backup_retention_select(&(struct backup_policy){ 0 }, s.v, N);
		for (int i = 0; i < N; i++)
			EXPECT(s.v[i].rules);
		s.policy.counts[KEEP_DAILY]++;
		backup_retention_select(&s.policy, s.v, N);
		for (int i = 0; i < N; i++)
			n_complete += !s.v[i].is_partial && (s.v[i].rules & 1u << KEEP_LAST);
		EXPECT_EQ(n_complete, i64_max(s.policy.counts[KEEP_LAST], 1));
		EXPECT(s.v[N - 1].rules);
	}
}

static int prune_list(const struct backup_policy *policy, struct backup_generation *v, int n)
{
	int n_kept = 0;

	backup_retention_select(policy, v, n);
	for (int i = 0; i < n; i++)
		if (v[i].rules)
			v[n_kept++] = v[i];
	return n_kept;
}

TEST(pruning_after_every_run_keeps_the_same_as_pruning_once)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		struct backup_generation kept[N];
		struct sample s;
		int n = 0;

		draw_sample(&s, seed, seed % 2);
		for (int i = 0; i < N; i++) {
			kept[n] = s.v[i];
			n = prune_list(&s.policy, kept, n + 1);
		}
		EXPECT_EQ(prune_list(&s.policy, s.v, N), n);
		for (int i = 0; i < n; i++)
			EXPECT_EQ(kept[i].number, s.v[i].number);
		EXPECT_EQ(prune_list(&s.policy, kept, n), n);
	}
}
