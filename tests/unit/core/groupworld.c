#include "tests/unit/core/groupworld.h"

#include "kafka/consumer_group_heartbeat.h"
#include "tests/lib/test.h"

#include <stdio.h>

static struct uuid topic_id(int number)
{
	return (struct uuid){ { (uint8_t)(number + 1), 7 } };
}

void gworld_set_up(struct group_world *w)
{
	memset(w, 0, sizeof(*w));
	w->conf = (struct consumer_conf){ .session_ms = 45000,
					  .heartbeat_ms = 5000,
					  .size_max = 100,
					  .assignors = STR("uniform,range") };
	w->image = image_new();
	w->pool = bufpool_new(1 << 20);
	arena_init(&w->arena, (size_t)64 << 20);
	arena_init(&w->log_memory, (size_t)1 << 30);
	w->group = consumer_group_new(STR("g"), 1);
	w->now = 1000;
	w->topics = 1;
}

void gworld_tear_down(struct group_world *w)
{
	consumer_group_free(w->group);
	image_put(w->image);
	arena_fini(&w->arena);
	arena_fini(&w->log_memory);
	bufpool_free(w->pool);
}

/* ---- topics ---------------------------------------------------------------------------------- */

void gworld_topic(struct group_world *w, int number, int32_t partitions)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRecord t = WEIR__TOPIC_RECORD__INIT;
	Weir__PartitionRecord p = WEIR__PARTITION_RECORD__INIT;
	struct uuid id = topic_id(number);
	const struct image_topic *there = image_topic_by_id(w->image, id);
	int32_t replicas[] = { 1 };
	char name[8];

	snprintf(name, sizeof(name), "%st%d", w->makes_internal ? "__" : "", number);
	t.name = name;
	t.id = p.topic_id = (ProtobufCBinaryData){ sizeof(id.b), id.b };
	m.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
	m.topic = &t;
	if (!there)
		EXPECT_OK(image_apply(w->image, &m));
	p.replicas = p.isr = replicas;
	p.n_replicas = p.n_isr = 1;
	m.body_case = WEIR__METADATA_RECORD__BODY_PARTITION;
	m.partition = &p;
	for (p.partition = there ? there->n_partitions : 0; p.partition < partitions; p.partition++)
		EXPECT_OK(image_apply(w->image, &m));
	w->topics++;
}

void gworld_drop_topic(struct group_world *w, int number)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRemoveRecord t = WEIR__TOPIC_REMOVE_RECORD__INIT;
	struct uuid id = topic_id(number);

	t.id = (ProtobufCBinaryData){ sizeof(id.b), id.b };
	m.body_case = WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE;
	m.topic_remove = &t;
	EXPECT_OK(image_apply(w->image, &m));
	w->topics++;
}

/* ---- the log --------------------------------------------------------------------------------- */

struct consumer_now gworld_now(struct group_world *w)
{
	return (struct consumer_now){ .ms = w->now,
				      .wall_ms = 1600000000000 + w->now,
				      .image = w->image,
				      .topics = w->topics,
				      .conf = &w->conf };
}

static void put(void *arg, int16_t type, const struct schema *key_schema, const void *key,
		const struct schema *value_schema, const void *value)
{
	struct group_world *w = arg;
	const struct str *texts = key; /* the group, and what is of it */
	struct written *r = &w->log[w->n_log++];
	struct writer out;
	struct buf *b;

	ASSERT(w->n_log < LOG);
	*r = (struct written){ .type = type };
	if (key_schema->n_rows > 1)
		r->second = arena_str(&w->log_memory, texts[1]);
	if (!value)
		return;
	writer_init(&out, w->pool, 256);
	writer_u16(&out, 0);
	schema_encode(value_schema, 0, value, &out);
	b = writer_take(&out);
	writer_fini(&out);
	r->value = arena_str(&w->log_memory, (struct str){ (const char *)b->at, b->len });
	buf_put(b);
}

void gworld_save(struct group_world *w)
{
	if (consumer_save(w->group, &(struct consumer_writer){ put, w }))
		consumer_saved(w->group);
}

void gworld_take_over(struct group_world *w)
{
	struct consumer_now now = gworld_now(w);

	consumer_group_free(w->group);
	w->group = consumer_group_new(STR("g"), 2);
	for (int i = 0; i < w->n_log; i++)
		EXPECT_OK(
			consumer_load(w->group, w->log[i].type, w->log[i].second, w->log[i].value));
	if (w->n_log > 0)
		consumer_loaded(w->group, &now);
}

/* ---- clients --------------------------------------------------------------------------------- */

static struct str text(const char *z)
{
	return z ? str_of(z) : (struct str){ NULL, 0 };
}

/* Everything when it joins or is unsure, else what is new. */
static void fill(struct group_world *w, const struct client *c,
		 struct consumer_group_heartbeat_request *in)
{
	bool is_full = c->epoch == 0 || c->is_unsure;

	schema_init(&consumer_group_heartbeat_request_schema, in);
	in->group_id = STR("g");
	in->member_id = text(c->id);
	in->instance_id = text(c->instance);
	in->member_epoch = c->epoch;
	in->n_subscribed_topic_names = in->n_topic_partitions = -1;
	if (is_full) {
		in->rebalance_timeout_ms = 60000;
		in->server_assignor = text(c->assignor);
		in->subscribed_topic_regex = text(c->pattern);
		in->subscribed_topic_names = arena_must(&w->arena, sizeof(struct str) * TOPICS);
		in->n_subscribed_topic_names = 0;
		for (int i = 0; i < TOPICS && c->topics[i]; i++)
			in->subscribed_topic_names[in->n_subscribed_topic_names++] =
				str_of(c->topics[i]);
	}
	if (!is_full && !c->has_news)
		return;
	in->n_topic_partitions = 0;
	in->topic_partitions = schema_new(&consumer_group_heartbeat_request_topic_partition_schema,
					  &w->arena, TOPICS);
	for (int t = 0; t < TOPICS && c->epoch > 0; t++) {
		struct consumer_group_heartbeat_request_topic_partition *to =
			&in->topic_partitions[in->n_topic_partitions++];
		to->topic_id = topic_id(t);
		to->partitions = arena_must(&w->arena, sizeof(int32_t) * PARTITIONS);
		for (int32_t p = 0; p < PARTITIONS; p++)
			if (c->owns[t][p])
				to->partitions[to->n_partitions++] = p;
	}
}

static void take(struct client *c, const struct consumer_group_heartbeat_response_assignment *a)
{
	bool gets[TOPICS][PARTITIONS] = { { false } };

	for (int32_t i = 0; i < a->n_topic_partitions; i++)
		for (int32_t k = 0; k < a->topic_partitions[i].n_partitions; k++)
			gets[a->topic_partitions[i].topic_id.b[0] - 1]
			    [a->topic_partitions[i].partitions[k]] = true;
	for (int t = 0; t < TOPICS; t++)
		for (int p = 0; p < PARTITIONS; p++) {
			c->n_given += gets[t][p] && !c->owns[t][p];
			c->n_taken += !gets[t][p] && c->owns[t][p];
		}
	memcpy(c->owns, gets, sizeof(gets));
	c->has_news = true;
}

void gworld_beat(struct group_world *w, struct client *c, bool answered)
{
	struct consumer_group_heartbeat_request in;
	struct consumer_group_heartbeat_response out;
	struct consumer_now now = gworld_now(w);
	struct consumer_beat b = { .in = &in,
				   .out = &out,
				   .arena = &w->arena,
				   .version = 1,
				   .client_id = STR("c"),
				   .client_host = c->host ? str_of(c->host) : STR("/h"),
				   .principal = text(c->principal),
				   .interval_ms = w->conf.heartbeat_ms };

	schema_init(&consumer_group_heartbeat_response_schema, &out);
	fill(w, c, &in);
	consumer_beat(w->group, &now, &b);
	gworld_save(w);
	c->is_alive = true;
	if (!answered) {
		c->is_unsure = true;
		arena_reset(&w->arena);
		return;
	}
	c->has_news = c->is_unsure = false;
	c->error = out.error_code;
	c->interval_ms = out.heartbeat_interval_ms;
	snprintf(c->why, sizeof(c->why), "%.*s", (int)out.error_message.n,
		 out.error_message.at ? out.error_message.at : "");
	if (out.error_code != KERR_NONE) {
		memset(c->owns, 0, sizeof(c->owns));
		c->epoch = 0;
	} else {
		c->epoch = out.member_epoch;
		if (out.assignment)
			take(c, out.assignment);
	}
	arena_reset(&w->arena);
}

void gworld_leave(struct group_world *w, struct client *c, int32_t epoch)
{
	c->epoch = epoch;
	gworld_beat(w, c, true);
	memset(c->owns, 0, sizeof(c->owns));
	c->epoch = 0;
	c->is_alive = false;
}

void gworld_pass(struct group_world *w, int64_t ms)
{
	struct consumer_now now;

	w->now += ms;
	now = gworld_now(w);
	if (w->group->wake_ms <= w->now)
		consumer_tick(w->group, &now);
	gworld_save(w);
}

int gworld_settle(struct group_world *w, struct client *c, int n)
{
	for (int round = 0; round < 30; round++) {
		bool is_calm = consumer_is_settled(w->group);
		for (int i = 0; i < n; i++) {
			is_calm &= !c[i].is_alive || (!c[i].has_news && !c[i].is_unsure &&
						      c[i].epoch == w->group->epoch);
			if (c[i].is_alive)
				gworld_beat(w, &c[i], true);
		}
		if (is_calm)
			return round;
		gworld_pass(w, 100);
	}
	return -1;
}

/* ---- questions ------------------------------------------------------------------------------- */

int client_owns(const struct client *c)
{
	int n = 0;

	for (int t = 0; t < TOPICS; t++)
		for (int p = 0; p < PARTITIONS; p++)
			n += c->owns[t][p];
	return n;
}

int clients_miss(const struct group_world *w, const struct client *c, int n)
{
	int missing = 0;

	for (int t = 0; t < TOPICS; t++) {
		const struct image_topic *topic = image_topic_by_id(w->image, topic_id(t));
		for (int p = 0; p < PARTITIONS; p++) {
			int owners = 0;
			for (int i = 0; i < n; i++)
				owners += c[i].owns[t][p];
			if (owners > 1)
				return -1;
			missing += topic && p < topic->n_partitions && owners == 0;
		}
	}
	return missing;
}

const char *client_text(const struct client *c, char *out, size_t cap)
{
	struct text t;

	text_init(&t, out, cap);
	for (int i = 0; i < TOPICS; i++) {
		bool is_first = true;
		for (int p = 0; p < PARTITIONS; p++) {
			if (!c->owns[i][p])
				continue;
			if (is_first)
				text_printf(&t, "%st%d:%d", t.n > 0 ? " " : "", i, p);
			else
				text_printf(&t, ",%d", p);
			is_first = false;
		}
	}
	return out;
}
