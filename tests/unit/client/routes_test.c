#include "common/client/routes.h"

#include "common/base/prng.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"
#include "tests/lib/test.h"

enum { BROKERS = 5, PARTITIONS = 6, EPOCHS = 30 };

static int32_t learn_leader(struct routes *r, uint8_t topic_id, int32_t leader, int32_t epoch)
{
	struct metadata_response_partition p = { .leader_id = leader, .leader_epoch = epoch };
	struct metadata_response_topic t = {
		.name = STR("t"), .topic_id.b = { topic_id }, .partitions = &p, .n_partitions = 1
	};

	return routes_learn_leaders(r, &(struct metadata_response){ .topics = &t, .n_topics = 1 });
}

TEST(unusable_addresses_do_not_replace_a_known_one)
{
	char long_host[256];
	struct str bad[] = { { 0 },       STR("[]"),    STR("a b"),
			     STR("a\0b"), STR("\033c"), { long_host, sizeof(long_host) } };
	struct routes r;

	memset(long_host, 'a', sizeof(long_host));
	routes_init(&r);
	routes_learn_broker(&r, 1, STR("[::1]"), 9092);
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		routes_learn_broker(&r, 1, bad[i], 1);
	routes_learn_broker(&r, 1, STR("a"), 0);
	routes_learn_broker(&r, 1, STR("a"), 65536);
	routes_learn_broker(&r, -1, STR("a"), 1);
	EXPECT_EQ(r.n, 1);
	EXPECT(routes_is_same_address(routes_find_broker(&r, 1),
				      &(struct peer_addr){ "::1", 9092 }));
	routes_fini(&r);
}

TEST(another_cluster_teaches_nothing)
{
	struct metadata_response_broker b = { .node_id = 1, .host = STR("a"), .port = 1 };
	struct metadata_response m = { .brokers = &b, .n_brokers = 1, .cluster_id = STR("other") };
	struct routes r;

	routes_init(&r);
	r.cluster_id = STR("ours");
	EXPECT(!routes_learn_brokers(&r, &m) && !routes_find_broker(&r, 1));
	m.cluster_id = STR("ours");
	EXPECT(routes_learn_brokers(&r, &m) && routes_find_broker(&r, 1));
	routes_fini(&r);
}

TEST(a_full_table_keeps_the_bootstrap_addresses_and_the_newest_broker)
{
	struct routes r;

	routes_init(&r);
	routes_add_bootstrap(&r, STR("seed"), 1);
	for (int32_t id = 0; id <= ROUTES_BROKERS_MAX; id++)
		routes_learn_broker(&r, id, STR("a"), 2);
	EXPECT(routes_find_broker(&r, ROUTES_BROKERS_MAX) &&
	       !routes_find_broker(&r, ROUTES_NO_BROKER));
	for (uint32_t turn = 0; turn < 4; turn++)
		EXPECT_EQ(routes_get_candidate(&r, turn)->port, 1 + turn % 2);
	routes_fini(&r);
}

TEST(a_coordinator_is_learned_unless_the_lookup_failed)
{
	struct find_coordinator_response found = { .error_code = KERR_COORDINATOR_NOT_AVAILABLE,
						   .node_id = 7,
						   .host = STR("a"),
						   .port = 1 };
	struct routes r;

	routes_init(&r);
	routes_learn_coordinators(&r, 3, &found);
	EXPECT(!routes_find_broker(&r, 7));
	found.error_code = KERR_NONE;
	routes_learn_coordinators(&r, 3, &found);
	EXPECT(routes_find_broker(&r, 7));
	routes_fini(&r);
}

TEST(a_lower_epoch_counts_only_for_a_recreated_topic)
{
	struct routes r;

	routes_init(&r);
	EXPECT_EQ(learn_leader(&r, 1, 1, 9), 1);
	EXPECT_EQ(learn_leader(&r, 1, 2, 0), 0);
	EXPECT_EQ(learn_leader(&r, 2, 2, 0), 1);
	EXPECT_EQ(learn_leader(&r, 2, 3, -1), 1); /* a version without epochs */
	EXPECT_EQ(routes_find_leader(&r, STR("t"), 0), 3);
	EXPECT_EQ(routes_find_leader(&r, STR("t"), 1), ROUTES_NO_BROKER);
	routes_forget_leaders(&r);
	EXPECT_EQ(routes_find_leader(&r, STR("t"), 0), ROUTES_NO_BROKER);
	routes_fini(&r);
}

TEST(a_write_is_not_repeated_after_an_unknown_outcome)
{
	const int writes[] = { API_PRODUCE, API_OFFSET_COMMIT, API_DELETE_GROUPS,
			       API_WEIR_CONTROL };

	for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
		EXPECT_EQ(routes_classify_error(writes[i], KERR_NETWORK_EXCEPTION), ROUTES_FAIL);
		EXPECT_EQ(routes_classify_error(writes[i], KERR_REQUEST_TIMED_OUT), ROUTES_FAIL);
		EXPECT_EQ(routes_classify_error(writes[i], KERR_NOT_COORDINATOR), ROUTES_REFRESH);
	}
	EXPECT_EQ(routes_classify_error(API_FETCH, KERR_NONE), ROUTES_DONE);
	EXPECT_EQ(routes_classify_error(API_FETCH, KERR_NETWORK_EXCEPTION), ROUTES_REFRESH);
	EXPECT_EQ(routes_classify_error(API_FETCH, KERR_OFFSET_NOT_AVAILABLE), ROUTES_RETRY);
	EXPECT_EQ(routes_classify_error(API_FETCH, KERR_TOPIC_AUTHORIZATION_FAILED), ROUTES_FAIL);
}

struct model {
	int32_t port[BROKERS], epoch[PARTITIONS]; /* 0: never reported */
	bool is_listed[BROKERS];
};

/* The leader follows from the epoch.  Partitions come in any order, and some do not exist. */
static void learn_random_response(struct routes *r, struct prng *random, struct model *model)
{
	struct metadata_response_broker brokers[BROKERS];
	struct metadata_response_partition partitions[PARTITIONS] = { 0 };
	struct metadata_response_topic t = { .name = STR("t"),
					     .partitions = partitions,
					     .n_partitions = PARTITIONS };
	struct metadata_response m = { .brokers = brokers, .topics = &t, .n_topics = 1 };

	for (int32_t id = 0; id < BROKERS; id++) {
		if (!(model->is_listed[id] = prng_below(random, 2)))
			continue;
		model->port[id] = 1 + (int32_t)prng_below(random, 3);
		brokers[m.n_brokers++] = (struct metadata_response_broker){
			.node_id = id, .host = STR("a"), .port = model->port[id]
		};
	}
	for (int i = 0; i < PARTITIONS; i++) {
		int32_t index = (int32_t)prng_below(random, PARTITIONS + 2) - 1;
		int32_t epoch = 1 + (int32_t)prng_below(random, EPOCHS);

		partitions[i].partition_index = index;
		partitions[i].leader_epoch = epoch;
		partitions[i].leader_id = epoch % BROKERS;
		if (index >= 0 && index < PARTITIONS)
			model->epoch[index] = i32_max(model->epoch[index], epoch);
	}
	EXPECT(routes_learn_brokers(r, &m));
	(void)routes_learn_leaders(r, &m);
}

static bool matches_model(const struct routes *r, const struct model *model)
{
	bool matches = true;

	for (int32_t id = 0; id < BROKERS; id++) {
		const struct peer_addr *at = routes_find_broker(r, id);

		matches &= (at ? at->port : 0) == model->port[id];
	}
	for (int32_t i = 0; i < r->n; i++)
		matches &= r->v[i].is_listed == model->is_listed[r->v[i].id];
	for (int32_t p = 0; p < PARTITIONS; p++)
		matches &= routes_find_leader(r, STR("t"), p) ==
			   (model->epoch[p] ? model->epoch[p] % BROKERS : ROUTES_NO_BROKER);
	return matches;
}

TEST(the_last_address_and_the_highest_epoch_win_in_any_order)
{
	for (int seed = 1; seed <= 500; seed++) {
		struct model model = { 0 };
		struct prng random;
		struct routes r;

		prng_seed(&random, (uint64_t)seed);
		routes_init(&r);
		for (int step = 0; step < 20; step++) {
			learn_random_response(&r, &random, &model);
			if (!matches_model(&r, &model))
				FAIL("seed %d, step %d", seed, step);
		}
		routes_fini(&r);
	}
}
