/* listing_check.c - see listing_check.h. */
#include "controller/cli/client/listing_check.h"

#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"

#define MOVE_MS 5000

struct leadership {
	int32_t leader, epoch;
};

static struct cluster_parts request_leaders(const struct listing_check *c)
{
	if (!c->topic)
		return (struct cluster_parts){ 0 };
	return cluster_request_all(
		c->cli, requests_build_metadata(&c->cli->mem, &c->topic_name, 1, false, NULL),
		CLUSTER_REQUEST_MS);
}

struct listing_check listing_check_begin(struct cli *cli, const struct image *image,
					 enum coordinator_kind kind)
{
	const char *name =
		kind == COORDINATOR_OF_GROUP ? "__consumer_offsets" : "__transaction_state";
	struct listing_check c = { .cli = cli,
				   .image = image,
				   .kind = kind,
				   .topic_name = name,
				   .topic = image_topic_named(image, str_of(name)) };

	c.before = request_leaders(&c);
	return c;
}

static const void *find_response(const struct cluster_parts *all, int32_t broker)
{
	for (int i = 0; i < all->n; i++)
		if (all->v[i].broker == broker && !all->v[i].err)
			return all->v[i].call.out;
	return NULL;
}

static struct leadership get_viewed_leader(const struct listing_check *c, int32_t partition)
{
	const struct image_partition *p = image_partition(c->topic, partition);

	return (struct leadership){ p->leader, p->leader_epoch };
}

static struct leadership find_reported_leader(const struct listing_check *c,
					      const struct cluster_parts *all, int32_t broker,
					      int32_t partition)
{
	const struct metadata_response *m = find_response(all, broker);
	const struct metadata_response_topic *t = m && m->n_topics == 1 ? m->topics : NULL;

	/* A view that comes straight from a controller can show more than the ACLs allow. */
	if (t && t->error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return get_viewed_leader(c, partition);
	for (int32_t i = 0; t && i < t->n_partitions; i++)
		if (t->partitions[i].partition_index == partition)
			return (struct leadership){ t->partitions[i].leader_id,
						    t->partitions[i].leader_epoch };
	return (struct leadership){ -1, -1 };
}

static struct leadership find_newest_leader(const struct listing_check *c,
					    const struct cluster_parts *all, int32_t partition)
{
	struct leadership newest = get_viewed_leader(c, partition);

	for (int i = 0; i < all->n; i++) {
		struct leadership l = find_reported_leader(c, all, all->v[i].broker, partition);

		if (l.epoch > newest.epoch)
			newest = l;
	}
	return newest;
}

/* A view that was built without a controller does not say whether topics were left out. */
static bool may_hide_topic(const struct listing_check *c)
{
	struct cluster_part p =
		cluster_load_metadata(c->cli, &c->topic_name, 1, CLUSTER_REQUEST_MS);
	const struct metadata_response *m = p.call.out;

	return p.err || m->n_topics != 1 ||
	       m->topics->error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION;
}

/* Marks the brokers that could have listed the partition, in the order of the image. */
static void mark_unlisted(const struct listing_check *c, int32_t partition, int32_t leader,
			  bool *is_unlisted)
{
	const struct image_ids *replicas = &image_partition(c->topic, partition)->replicas;

	for (int32_t i = 0; i < c->image->n_brokers; i++) {
		const struct image_broker *b = c->image->brokers[i];

		is_unlisted[i] |= leader < 0 ? b->is_fenced && image_ids_has(replicas, b->id)
					     : b->id == leader;
	}
}

static int find_refusal(const struct cluster_parts *listed, int32_t broker)
{
	for (int i = 0; i < listed->n; i++)
		if (listed->v[i].broker == broker && listed->v[i].refusal)
			return listed->v[i].refusal;
	return KERR_NONE;
}

static const char *explain_refusal(const struct listing_check *c, int32_t broker, int code)
{
	const char *state = code == KERR_COORDINATOR_LOAD_IN_PROGRESS ? "is still loading"
			    : code == KERR_COORDINATOR_NOT_AVAILABLE  ? "is not available"
								      : "refuses the request";

	return arena_printf(&c->cli->mem, "the %s coordinator on broker %d %s (%s)",
			    c->kind == COORDINATOR_OF_GROUP ? "group" : "transaction", broker,
			    state, kerr_name(code))
		.at;
}

static const char *join_causes(struct cli *cli, const char *first, const char *second)
{
	return first && second ? arena_printf(&cli->mem, "%s; %s", first, second).at
	       : first         ? first
			       : second;
}

/* Returns why those brokers gave no list, or NULL if there are none. */
static const char *explain_unlisted(const struct listing_check *c,
				    const struct cluster_parts *listed, const bool *is_unlisted)
{
	int32_t *ids = arena_must(&c->cli->mem, sizeof(*ids) * ((size_t)c->image->n_brokers + 1));
	const char *silent = NULL, *refused = NULL;
	int32_t n = 0;

	for (int32_t i = 0; i < c->image->n_brokers; i++) {
		int32_t id = c->image->brokers[i]->id;
		int code = find_refusal(listed, id);

		if (is_unlisted[i] && code)
			refused = join_causes(c->cli, refused, explain_refusal(c, id, code));
		else if (is_unlisted[i])
			ids[n++] = id;
	}
	if (n > 0)
		silent = arena_printf(&c->cli->mem, "broker%s %s %s not respond", n == 1 ? "" : "s",
				      text_of_ids(c->cli, ids, n), n == 1 ? "does" : "do")
				 .at;
	return join_causes(c->cli, silent, refused);
}

bool listing_check_needs_retry(struct listing_check *c, const struct cluster_parts *listed)
{
	bool *is_unlisted = arena_must(&c->cli->mem, (size_t)c->image->n_brokers + 1);
	bool has_moved = false;
	const char *cause;
	struct cluster_parts after = request_leaders(c);

	c->missing = NULL;
	for (int32_t i = 0; !c->topic && i < c->image->n_brokers; i++) {
		const struct image_broker *b = c->image->brokers[i];

		is_unlisted[i] = b->is_fenced ? may_hide_topic(c) : !find_response(listed, b->id);
	}
	for (int32_t i = 0; c->topic && i < c->topic->n_partitions; i++) {
		struct leadership now = find_newest_leader(c, &after, i);
		struct leadership was = find_reported_leader(c, &c->before, now.leader, i);

		if (!find_response(listed, now.leader) || !find_response(&after, now.leader))
			mark_unlisted(c, i, now.leader, is_unlisted);
		else if (was.leader != now.leader || was.epoch != now.epoch)
			has_moved = true;
		else
			continue;
		c->missing = arena_printf(&c->cli->mem, "%s-%d has no %sleader", c->topic_name, i,
					  now.leader < 0 ? "" : "stable ")
				     .at;
	}
	if ((cause = explain_unlisted(c, listed, is_unlisted)))
		c->missing = cause;
	c->before = after;
	if (!c->deadline_ms)
		c->deadline_ms = cli_now_ms() + i64_min(MOVE_MS, c->cli->timeout_ms);
	return has_moved && cluster_await_retry(API_METADATA, KERR_NOT_COORDINATOR, c->deadline_ms);
}
