/* share_broker.c - a share consumer's session with one broker.
 *
 * A session lives exactly as long as its connection: after any doubt about it the connection is
 * closed, and the broker releases the records.  A partition is fetched only while the broker names
 * itself as its leader on that connection, which ties each delivery to a leader epoch. */
#include "controller/cli/client/share/share_consumer_priv.h"
#include "kafka/share_acknowledge.h"

#define FINAL_EPOCH (-1)
#define FETCH_BYTES (4 << 20) /* a single larger batch still arrives */

static struct share_broker *get_broker(struct share_link *l)
{
	return CONTAINER_OF(l, struct share_broker, link);
}

static struct led_partition *find_led(const struct share_broker *b, int32_t topic,
				      int32_t partition)
{
	return map_find(&b->led, share_get_partition_key(topic, partition));
}

static struct subscribed_partition *get_subscribed(const struct share_consumer *c, uint64_t key)
{
	return share_metadata_find_partition(c, (int32_t)(key >> 32), (int32_t)(uint32_t)key);
}

static bool is_wanted(const struct share_consumer *c, const struct share_broker *b,
		      const struct map_slot *slot)
{
	const struct subscribed_partition *p = get_subscribed(c, slot->key);
	const struct led_partition *led = slot->value;

	return p->is_assigned && p->leader == b->id && led->leader_epoch >= 0;
}

bool share_broker_has_partitions(const struct share_consumer *c, const struct share_broker *b)
{
	MAP_FOR (slot, &b->led)
		if (is_wanted(c, b, slot))
			return true;
	return false;
}

void share_broker_on_lost(struct share_consumer *c, struct share_link *l)
{
	struct share_broker *b = get_broker(l);

	b->session = ++c->n_sessions;
	b->session_epoch = b->n_reserved = 0;
	b->metadata_at_ms = 0;
	queued_acks_abandon(c, b);
	MAP_FOR (slot, &b->led) {
		get_subscribed(c, slot->key)->is_empty = false;
		mem_free(slot->value);
	}
	map_fini(&b->led);
	map_init(&b->led, 1);
	share_metadata_refresh_soon(c);
}

static bool is_denial(int error)
{
	return error == KERR_GROUP_AUTHORIZATION_FAILED || error == KERR_TOPIC_AUTHORIZATION_FAILED;
}

/* Takes the top level of a response.  False: the session has ended. */
static bool continue_session(struct share_consumer *c, struct share_broker *b, int error,
			     struct str message, int32_t throttle_ms)
{
	if (error) {
		share_note_error(c,
				 is_denial(error) || error == KERR_UNSUPPORTED_VERSION ||
					 error == KERR_INVALID_REQUEST,
				 NULL, error, message, "read as a member of share group");
		share_link_drop(c, &b->link);
		return false;
	}
	b->session_epoch = b->session_epoch == INT32_MAX ? 1 : b->session_epoch + 1;
	b->link.retry_ms = cli_now_ms() + throttle_ms;
	return true;
}

/* ---- the partitions that the broker leads ---------------------------------------------------- */

static void note_leadership(struct share_consumer *c, struct share_broker *b,
			    struct share_source source)
{
	struct led_partition *led = find_led(b, source.topic, source.partition);

	if (!led) {
		led = mem_alloc(sizeof(*led));
		map_put(&b->led, share_get_partition_key(source.topic, source.partition), led);
	}
	led->leader_epoch = source.leader_epoch;
	if (c->conf.on_leader)
		c->conf.on_leader(c->conf.user, &source, b->link.sent_ms);
}

static void on_metadata(struct share_consumer *c, struct share_link *l, const void *response)
{
	const struct metadata_response *m = response;
	struct share_broker *b = get_broker(l);

	share_metadata_apply(c, m);
	b->metadata_at_ms = cli_now_ms() + c->conf.metadata_ms;
	MAP_FOR (slot, &b->led)
		((struct led_partition *)slot->value)->leader_epoch = -1;
	for (int32_t i = 0; i < m->n_topics; i++) {
		int32_t topic = share_metadata_find_topic(c, m->topics[i].topic_id);

		for (int32_t k = 0; k < m->topics[i].n_partitions; k++) {
			const struct metadata_response_partition *p = &m->topics[i].partitions[k];

			if (p->leader_id == b->id && p->leader_epoch >= 0 &&
			    share_metadata_find_partition(c, topic, p->partition_index))
				note_leadership(c, b,
						(struct share_source){ topic, p->partition_index,
								       b->session,
								       p->leader_epoch });
		}
	}
}

/* Also while it leads no assigned partition, because the consumer may still hold its records. */
static bool is_metadata_due(const struct share_consumer *c, const struct share_broker *b)
{
	int64_t now_ms = cli_now_ms();

	if (b->session_epoch && now_ms >= b->metadata_at_ms)
		return true;
	if (now_ms < b->metadata_at_ms - i32_max(c->conf.metadata_ms - SHARE_RETRY_MS, 0))
		return false;
	for (int32_t topic = 0; topic < c->conf.n_topics; topic++) {
		for (int32_t i = 0; i < c->topics[topic].n_partitions; i++) {
			const struct subscribed_partition *p = &c->topics[topic].partitions[i];
			const struct led_partition *led;

			if (p->is_assigned && p->leader == b->id &&
			    (!(led = find_led(b, topic, i)) || led->leader_epoch < p->leader_epoch))
				return true;
		}
	}
	return false;
}

/* Leaves the partition out of the fetches until the broker's next metadata. */
static void handle_partition_error(struct share_consumer *c, struct share_broker *b, int32_t topic,
				   int32_t partition, int error, struct str message)
{
	struct led_partition *led = find_led(b, topic, partition);

	share_note_error(c, is_denial(error) || error == KERR_CORRUPT_MESSAGE,
			 c->conf.topics[topic], error, message, "read topic");
	if (led) {
		led->leader_epoch = -1;
		share_metadata_find_partition(c, topic, partition)->is_empty = false;
	}
	share_metadata_refresh_soon(c);
}

/* ---- fetches --------------------------------------------------------------------------------- */

struct arrival {
	struct share_consumer *consumer;
	struct share_delivery delivery;
};

static void on_record(void *user, const struct record *record, int16_t delivery_count)
{
	struct arrival *a = user;
	const struct share_consumer *c = a->consumer;

	a->delivery.offset = record->offset;
	a->delivery.count = delivery_count;
	if (!c->is_closing)
		c->conf.on_record(c->conf.user, &a->delivery, record);
}

static void on_gap(void *user, int64_t first, int64_t last)
{
	struct arrival *a = user;

	queued_acks_add(a->consumer, (struct queued_ack){ .source = a->delivery.source,
							  .first = first,
							  .last = last,
							  .action = SHARE_GAP });
}

static void read_partition(struct share_consumer *c, struct share_broker *b, int32_t topic,
			   const struct share_fetch_response_partition *p, int32_t lock_ms)
{
	const struct led_partition *led = find_led(b, topic, p->partition_index);
	struct arrival arrival = { c,
				   { .source = { topic, p->partition_index, b->session,
						 led ? led->leader_epoch : -1 },
				     .requested_ms = b->link.sent_ms,
				     .lock_ms = lock_ms } };
	const char *problem;
	int64_t offset;

	if (p->error_code) {
		handle_partition_error(c, b, topic, p->partition_index, p->error_code,
				       p->error_message);
		return;
	}
	if (!led)
		return;
	c->reader.on_record = on_record;
	c->reader.on_gap = on_gap;
	c->reader.user = &arrival;
	problem = acquired_records_read(&c->reader, p, &offset);
	c->reader.user = NULL;
	if (problem)
		share_note_error(c, true, c->conf.topics[topic], KERR_CORRUPT_MESSAGE,
				 arena_printf(&c->cli.mem, "partition %d, offset %lld: %s",
					      p->partition_index, (long long)offset, problem),
				 "read topic");
}

static void on_fetched(struct share_consumer *c, struct share_link *l, const void *response)
{
	const struct share_fetch_response *out = response;
	struct share_broker *b = get_broker(l);
	bool is_empty = true;

	b->n_reserved = 0;
	if (!continue_session(c, b, out->error_code, out->error_message, out->throttle_time_ms))
		return;
	for (int32_t i = 0; i < out->n_responses; i++) {
		const struct share_fetch_response_topic *t = &out->responses[i];
		int32_t topic = share_metadata_find_topic(c, t->topic_id);

		for (int32_t k = 0; topic >= 0 && k < t->n_partitions; k++) {
			is_empty &= t->partitions[k].n_acquired_records <= 0;
			read_partition(c, b, topic, &t->partitions[k],
				       out->acquisition_lock_timeout_ms);
		}
	}
	MAP_FOR (slot, &b->led)
		if (is_wanted(c, b, slot) && ((struct led_partition *)slot->value)->is_in_session)
			get_subscribed(c, slot->key)->is_empty = is_empty && !out->throttle_time_ms;
}

/* Names the partitions of one topic that join the session, and those that leave it. */
static void list_changes(struct share_consumer *c, struct share_broker *b, int32_t topic,
			 struct share_fetch_request *in)
{
	const struct subscribed_topic *t = &c->topics[topic];
	struct share_fetch_request_topic added = { .topic_id = t->id };
	struct share_fetch_request_forgotten removed = { .topic_id = t->id };

	added.partitions = arena_must(&c->cli.mem, b->led.n * sizeof(*added.partitions));
	removed.partitions = arena_must(&c->cli.mem, b->led.n * sizeof(*removed.partitions));
	MAP_FOR (slot, &b->led) {
		struct led_partition *led = slot->value;
		int32_t partition = (int32_t)(uint32_t)slot->key;

		if (slot->key >> 32 != (uint64_t)topic)
			continue;
		if (is_wanted(c, b, slot))
			added.partitions[added.n_partitions++].partition_index = partition;
		else if (led->is_in_session)
			removed.partitions[removed.n_partitions++] = partition;
		led->is_in_session = is_wanted(c, b, slot);
	}
	if (added.n_partitions)
		in->topics[in->n_topics++] = added;
	if (removed.n_partitions)
		in->forgotten_topics_data[in->n_forgotten_topics_data++] = removed;
}

void share_broker_fetch(struct share_consumer *c, struct share_broker *b, int32_t max_records,
			int32_t wait_ms)
{
	size_t n = (size_t)c->conf.n_topics;
	struct share_fetch_request in = {
		.group_id = str_of(c->conf.group),
		.member_id = str_of(c->member_id),
		.share_session_epoch = b->session_epoch,
		.max_wait_ms = wait_ms,
		.min_bytes = 1,
		.max_bytes = FETCH_BYTES,
		.max_records = max_records,
		.batch_size = max_records,
		.share_acquire_mode = 1, /* record_limit: otherwise it is rounded up to a batch */
		.topics = arena_must(&c->cli.mem, n * sizeof(*in.topics)),
		.forgotten_topics_data =
			arena_must(&c->cli.mem, n * sizeof(*in.forgotten_topics_data)),
	};

	for (int32_t topic = 0; topic < c->conf.n_topics; topic++)
		list_changes(c, b, topic, &in);
	b->n_reserved = max_records;
	share_link_send(c, &b->link,
			requests_make_call(API_SHARE_FETCH, SHARE_API_VERSION, &in, NULL),
			(int64_t)c->conf.request_ms + wait_ms, on_fetched);
}

/* ---- acknowledgements, and the end of the session -------------------------------------------- */

static void on_acknowledged(struct share_consumer *c, struct share_link *l, const void *response)
{
	const struct share_acknowledge_response *out = response;
	struct share_broker *b = get_broker(l);

	queued_acks_finish(c, b, out);
	if (!continue_session(c, b, out->error_code, out->error_message, out->throttle_time_ms))
		return;
	for (int32_t i = 0; i < out->n_responses; i++) {
		const struct share_acknowledge_response_topic *t = &out->responses[i];
		int32_t topic = share_metadata_find_topic(c, t->topic_id);

		for (int32_t k = 0; topic >= 0 && k < t->n_partitions; k++) {
			const struct share_acknowledge_response_partition *p = &t->partitions[k];

			if (p->error_code && p->error_code != KERR_INVALID_RECORD_STATE)
				handle_partition_error(c, b, topic, p->partition_index,
						       p->error_code, p->error_message);
		}
	}
}

static void on_session_ended(struct share_consumer *c, struct share_link *l, const void *response)
{
	(void)response;
	share_link_drop(c, l);
}

static void send_acknowledgements(struct share_consumer *c, struct share_broker *b)
{
	bool is_final = b->n_acks == 0;
	struct share_acknowledge_request in = {
		.group_id = str_of(c->conf.group),
		.member_id = str_of(c->member_id),
		.share_session_epoch = is_final ? FINAL_EPOCH : b->session_epoch,
	};

	if (!is_final)
		queued_acks_take(c, b, &in);
	share_link_send(c, &b->link,
			requests_make_call(API_SHARE_ACKNOWLEDGE, SHARE_API_VERSION, &in, NULL),
			c->conf.request_ms, is_final ? on_session_ended : on_acknowledged);
}

void share_broker_advance(struct share_consumer *c, struct share_broker *b)
{
	if (!share_link_is_ready(&b->link))
		return;
	if (b->n_acks || (c->is_closing && b->session_epoch))
		send_acknowledgements(c, b);
	else if (!c->is_closing && !c->failure && is_metadata_due(c, b))
		share_metadata_request(c, &b->link, c->conf.request_ms, on_metadata);
}
