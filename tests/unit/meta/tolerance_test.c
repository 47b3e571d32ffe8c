/* The number of hosts that can fail, against trying every set of hosts. */
#include "common/meta/health/tolerance.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define NODES 5 /* hosts, brokers and voters */

static char host_names[NODES][2] = { "a", "b", "c", "d", "e" };
static uint8_t some_id[16] = { 1 };

struct layout {
	int broker_host[NODES], voter_host[NODES];
	int n_voters, n_silent, n_isr, min_isr; /* the first voters are silent; likewise the ISR */
};

static void add_nodes(struct image *im, const struct layout *l)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__VotersRecord quorum = WEIR__VOTERS_RECORD__INIT;
	Weir__Voter voters[NODES], *voter_list[NODES];
	char protocol[] = "PLAINTEXT";

	for (int i = 0; i < NODES; i++) {
		Weir__Endpoint endpoint = WEIR__ENDPOINT__INIT, *endpoints = &endpoint;
		Weir__BrokerRecord broker = WEIR__BROKER_RECORD__INIT;

		endpoint.name = endpoint.protocol = protocol;
		endpoint.host = host_names[l->broker_host[i]];
		broker.id = i;
		broker.incarnation = (ProtobufCBinaryData){ 16, some_id };
		broker.has_fenced = true;
		broker.fenced = false;
		broker.endpoints = &endpoints;
		broker.n_endpoints = 1;
		m.body_case = WEIR__METADATA_RECORD__BODY_BROKER;
		m.broker = &broker;
		EXPECT_OK(image_apply(im, &m));
		weir__voter__init(&voters[i]);
		voters[i].id = i;
		voters[i].directory_id = broker.incarnation;
		voters[i].host = host_names[l->voter_host[i]];
		voter_list[i] = &voters[i];
	}
	quorum.voters = voter_list;
	quorum.n_voters = (size_t)l->n_voters;
	m.body_case = WEIR__METADATA_RECORD__BODY_VOTERS;
	m.voters = &quorum;
	EXPECT_OK(image_apply(im, &m));
}

static void add_topic(struct image *im, const struct layout *l, int32_t *ids)
{
	char name[] = "t", option[] = "min.insync.replicas",
	     value[2] = { (char)('0' + l->min_isr) };
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRecord topic = WEIR__TOPIC_RECORD__INIT;
	Weir__PartitionRecord partition = WEIR__PARTITION_RECORD__INIT;
	Weir__ConfigRecord config = WEIR__CONFIG_RECORD__INIT;

	topic.name = config.resource = name;
	topic.id = partition.topic_id = (ProtobufCBinaryData){ 16, some_id };
	m.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
	m.topic = &topic;
	EXPECT_OK(image_apply(im, &m));
	partition.replicas = partition.isr = ids;
	partition.n_replicas = NODES;
	partition.n_isr = (size_t)l->n_isr;
	m.body_case = WEIR__METADATA_RECORD__BODY_PARTITION;
	m.partition = &partition;
	EXPECT_OK(image_apply(im, &m));
	config.resource_type = IMAGE_TOPIC;
	config.name = option;
	config.value = value;
	m.body_case = WEIR__METADATA_RECORD__BODY_CONFIG;
	m.config = &config;
	EXPECT_OK(image_apply(im, &m));
}

static int try_every_failure(const struct layout *l)
{
	int fewest_fatal = NODES;

	for (unsigned failed = 1; failed < 1u << NODES; failed++) {
		int voters = 0, in_sync = 0;

		for (int i = l->n_silent; i < l->n_voters; i++)
			voters += !(failed >> l->voter_host[i] & 1);
		for (int i = 0; i < l->n_isr; i++)
			in_sync += !(failed >> l->broker_host[i] & 1);
		if (2 * voters <= l->n_voters || in_sync < l->min_isr)
			fewest_fatal = i32_min(fewest_fatal, __builtin_popcount(failed));
	}
	return fewest_fatal - 1;
}

TEST(tolerated_hosts_are_those_of_the_worst_case)
{
	int32_t ids[NODES] = { 0, 1, 2, 3, 4 }, most = 0;
	struct prng prng;
	struct arena mem;

	prng_seed(&prng, 1);
	arena_init(&mem, 1 << 24);
	for (int round = 0; round < 3000; round++) {
		Weir__ControllerState state = WEIR__CONTROLLER_STATE__INIT;
		struct image *im = image_new();
		struct layout l;

		for (int i = 0; i < NODES; i++) {
			l.broker_host[i] = (int)prng_below(&prng, NODES);
			l.voter_host[i] = round % 2 ? i : (int)prng_below(&prng, NODES);
		}
		l.n_voters = 1 + (int)prng_below(&prng, NODES);
		l.n_silent = (int)prng_below(&prng, 2);
		l.n_isr = 1 + (int)prng_below(&prng, NODES);
		l.min_isr = 1 + (int)prng_below(&prng, 3);
		add_nodes(im, &l);
		add_topic(im, &l, ids);
		state.silent_voters = ids;
		state.n_silent_voters = (size_t)l.n_silent;
		EXPECT_EQ(tolerance_compute(&mem, im, &state).hosts, try_every_failure(&l));
		most = i32_max(most, try_every_failure(&l));
		image_put(im);
	}
	EXPECT_EQ(most, 2);
	arena_fini(&mem);
}
