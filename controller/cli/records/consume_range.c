/* consume_range.c - turns --from, --until and committed offsets into a range for each partition. */
#include "controller/cli/records/consume.h"

#include "controller/cli/base/times.h"

#include <inttypes.h>
#include <stdio.h>

#define RETRY_MS 100
#define NOTE_TIMEOUT_MS 10000

static int read_bound(struct cli *cli, const char *flag, const char *fallback,
		      struct consume_bound *b)
{
	const char *text = cli_flag(cli, flag) ? cli_flag(cli, flag) : fallback;

	*b = (struct consume_bound){ BOUND_OFFSET, 0 };
	if (strcmp(text, "earliest") == 0)
		return CLI_OK;
	if (strcmp(text, "latest") == 0) {
		b->kind = BOUND_BEFORE_END;
	} else if (!parse_i64(str_of(text), &b->value) && b->value > INT64_MIN) {
		b->kind = *text == '-' ? BOUND_BEFORE_END : BOUND_OFFSET;
		b->value = *text == '-' ? -b->value : b->value;
	} else if (time_read(text, &b->value)) {
		b->kind = BOUND_TIME;
	} else {
		return cli_fail(
			cli, CLI_USAGE,
			"--%s %s: write earliest, latest, an offset, -10 for ten before the "
			"end, 2026-03-01T12:00:00Z, 2h for two hours ago, or @ and "
			"milliseconds (not seconds) since 1970",
			flag, text);
	}
	return CLI_OK;
}

int consume_range_read_flags(struct consume *c)
{
	struct cli *cli = c->cli;
	int code;

	if (c->follows && cli_switch(cli, "until"))
		return cli_fail(cli, CLI_USAGE,
				"give either --follow or --until; --count also ends --follow");
	if ((code = read_bound(cli, "from", "earliest", &c->from)) ||
	    (code = read_bound(cli, "until", "latest", &c->until)))
		return code;
	if (c->from.kind == c->until.kind &&
	    (c->from.kind == BOUND_BEFORE_END ? c->from.value < c->until.value
					      : c->from.value > c->until.value))
		return cli_fail(cli, CLI_USAGE, "--from %s is after --until %s",
				cli_flag(cli, "from"), cli_flag(cli, "until"));
	return CLI_OK;
}

struct consume_partition *consume_range_get_partition(struct consume *c, const char *topic,
						      int32_t id)
{
	struct consume_topic *t = c->topics, *end = c->topics + c->n_topics;
	struct arena *mem = &c->cli->mem;

	while (t < end && strcmp(t->about.name, topic) != 0)
		t++;
	if (t == end || id < 0)
		return NULL;
	if (id >= t->cap) { /* a group also assigns partitions that were added later */
		int32_t cap = i32_max(t->about.n_partitions, i32_max(id + 1, 2 * t->cap));
		void *grown = arena_must(mem, (size_t)cap * sizeof(void *));

		if (t->cap)
			memcpy(grown, (void *)t->partitions, (size_t)t->cap * sizeof(void *));
		t->partitions = (struct consume_partition **)grown;
		t->cap = cap;
	}
	if (!t->partitions[id]) {
		t->partitions[id] = arena_must(mem, sizeof(struct consume_partition));
		*t->partitions[id] = (struct consume_partition){ .topic = &t->about,
								 .id = id,
								 .position = -1,
								 .committed = -1,
								 .last.offset = -1 };
	}
	return t->partitions[id];
}

/* ---- looking up offsets ---------------------------------------------------------------------- */

static const rd_kafka_topic_partition_t *find_failed(const rd_kafka_topic_partition_list_t *list)
{
	for (int i = 0; i < list->cnt; i++)
		if (list->elems[i].err)
			return &list->elems[i];
	return NULL;
}

static int fail_lookup(struct consume *c, bool is_group, rd_kafka_resp_err_t e,
		       const rd_kafka_topic_partition_t *failed)
{
	if (is_group)
		return rdkafka_fail(c->cli, e, "read the offsets of group %s", c->group);
	if (e == RD_KAFKA_RESP_ERR_KAFKA_STORAGE_ERROR)
		return cli_fail(c->cli, CLI_UNREACHABLE,
				"a partition's leader cannot read from its disk or from the object "
				"store; weir cluster check names the cause");
	if (record_client_is_transient(e))
		return cli_fail(c->cli, CLI_UNREACHABLE,
				"a partition's leader did not report its offsets within --timeout "
				"(%s); see weir cluster health, and read the other "
				"partitions with --partition",
				rd_kafka_err2str(e));
	return failed ? rdkafka_fail(c->cli, e, "list the offsets of %s-%d", failed->topic,
				     failed->partition)
		      : rdkafka_fail(c->cli, e, "list offsets");
}

rd_kafka_topic_partition_list_t *consume_range_look_up(struct consume *c, consume_lookup *lookup,
						       const rd_kafka_topic_partition_list_t *list,
						       int64_t query)
{
	int64_t deadline_ms = cli_now_ms() + c->cli->timeout_ms;

	while (!c->code) {
		rd_kafka_topic_partition_list_t *result = rd_kafka_topic_partition_list_copy(list);
		const rd_kafka_topic_partition_t *failed;
		rd_kafka_resp_err_t e;

		for (int i = 0; i < result->cnt; i++)
			result->elems[i].offset = query;
		e = lookup(c->client, result, (int)i64_max(deadline_ms - cli_now_ms(), 1));
		failed = find_failed(result);
		if (!e && !failed)
			return result;
		e = e ? e : failed->err;
		/* The topic exists, but a broker may not have learned of it yet. */
		if ((record_client_is_transient(e) ||
		     e == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) &&
		    cli_now_ms() + RETRY_MS < deadline_ms)
			cli_sleep_ms(RETRY_MS);
		else
			c->code = fail_lookup(c, lookup == rd_kafka_committed, e, failed);
		rd_kafka_topic_partition_list_destroy(result);
	}
	return NULL;
}

/* ---- ranges ---------------------------------------------------------------------------------- */

/* Offsets of one partition.  With read_committed, the end is the last stable offset. */
enum { AT_START, AT_END, AT_FROM_TIME, AT_UNTIL_TIME, AT_COUNT };

static int64_t resolve_bound(struct consume_bound b, const int64_t *at, int64_t at_time)
{
	if (b.kind == BOUND_TIME)
		return at_time < 0 ? at[AT_END] : at_time;
	return i64_max(at[AT_START], b.kind == BOUND_OFFSET ? b.value : at[AT_END] - b.value);
}

static void note_gap(const struct consume *c, const struct consume_partition *p, const int64_t *at)
{
	int64_t wanted = p->position;

	if (wanted < 0 && c->from.kind == BOUND_OFFSET && c->from.value > 0)
		wanted = c->from.value;
	if (wanted >= 0 && wanted < at[AT_START])
		fprintf(stderr, "note: %s-%d: offsets %" PRId64 " to %" PRId64 " were deleted\n",
			p->topic->name, p->id, wanted, at[AT_START] - 1);
	if (wanted > at[AT_END])
		fprintf(stderr, "note: %s-%d: offset %" PRId64 " is beyond the end, %" PRId64 "\n",
			p->topic->name, p->id, wanted, at[AT_END]);
}

static void set_range(struct consume *c, struct consume_partition *p, const int64_t *at)
{
	note_gap(c, p, at);
	if (p->position >= 0) {
		p->position = i64_max(p->position, at[AT_START]);
		p->from = i64_max(p->from, p->position); /* a pipe may still hold printed records */
	} else {
		p->from = resolve_bound(c->from, at, at[AT_FROM_TIME]);
		p->position = i64_min(p->from, at[AT_END]);
	}
	p->until = c->follows ? INT64_MAX
			      : i64_min(resolve_bound(c->until, at, at[AT_UNTIL_TIME]), at[AT_END]);
	p->is_reading = p->from < p->until;
	p->ends_at_stable = resolve_bound(c->until, at, at[AT_UNTIL_TIME]) >= at[AT_END];
	c->n_reading += p->is_reading;
	c->has_nonempty_range |= p->is_reading;
}

int consume_range_start(struct consume *c, rd_kafka_topic_partition_list_t *list)
{
	const int64_t queries[AT_COUNT] = { RD_KAFKA_OFFSET_BEGINNING, RD_KAFKA_OFFSET_END,
					    c->from.value, c->until.value };
	const bool is_needed[AT_COUNT] = { true, true, c->from.kind == BOUND_TIME,
					   c->until.kind == BOUND_TIME };
	rd_kafka_topic_partition_list_t *found[AT_COUNT] = { NULL };

	for (int k = 0; k < AT_COUNT && list->cnt; k++)
		if (is_needed[k])
			found[k] = consume_range_look_up(c, rd_kafka_offsets_for_times, list,
							 queries[k]);
	for (int i = 0; i < list->cnt && !c->code; i++) {
		rd_kafka_topic_partition_t *one = &list->elems[i];
		struct consume_partition *p =
			consume_range_get_partition(c, one->topic, one->partition);
		int64_t at[AT_COUNT];

		for (int k = 0; k < AT_COUNT; k++)
			at[k] = found[k] ? found[k]->elems[i].offset : -1;
		if (p) {
			set_range(c, p, at);
			one->offset = p->position;
		}
	}
	for (int k = 0; k < AT_COUNT; k++)
		if (found[k])
			rd_kafka_topic_partition_list_destroy(found[k]);
	return c->code;
}

void consume_range_stop(struct consume *c, struct consume_partition *p)
{
	c->n_reading -= p->is_reading;
	p->is_reading = false;
}

void consume_range_pause(struct consume *c, const struct consume_partition *p)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);

	rd_kafka_topic_partition_list_add(list, p->topic->name, p->id);
	rd_kafka_pause_partitions(c->client, list);
	rd_kafka_topic_partition_list_destroy(list);
}

/* ---- open transactions ----------------------------------------------------------------------- */

/* Leaves out the partitions whose range reached the high watermark of their last fetch. */
static rd_kafka_topic_partition_list_t *list_doubtful_ends(const struct consume *c)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);

	for (const struct consume_topic *t = c->topics; t < c->topics + c->n_topics; t++) {
		for (int32_t id = 0; id < t->cap; id++) {
			const struct consume_partition *p = t->partitions[id];
			int64_t low, high;

			if (p && p->ends_at_stable &&
			    (rd_kafka_get_watermark_offsets(c->client, t->about.name, id, &low,
							    &high) ||
			     high != p->until))
				rd_kafka_topic_partition_list_add(list, t->about.name, id)->offset =
					RD_KAFKA_OFFSET_END;
		}
	}
	return list;
}

/* It takes a second client, because librdkafka cannot change the isolation level of one. */
static bool look_up_high_watermarks(struct cli *cli, rd_kafka_topic_partition_list_t *list,
				    int timeout_ms)
{
	const struct record_property level = { "isolation.level", "read_uncommitted", true };
	rd_kafka_conf_t *conf = record_client_new_conf(cli, &level, 1);
	rd_kafka_t *client = conf ? rdkafka_new_client(cli, RD_KAFKA_CONSUMER, conf) : NULL;
	bool ok = client && !rd_kafka_offsets_for_times(client, list, timeout_ms);

	if (client)
		rd_kafka_destroy_flags(client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
	return ok;
}

/* The stable offsets are requested last: one that has not moved, although the high watermark was
 * beyond it, belongs to a transaction that is still open. */
void consume_range_note_transactions(struct consume *c)
{
	rd_kafka_topic_partition_list_t *high = list_doubtful_ends(c);
	rd_kafka_topic_partition_list_t *stable = rd_kafka_topic_partition_list_copy(high);
	int timeout_ms = (int)i64_min(c->cli->timeout_ms, NOTE_TIMEOUT_MS);
	bool ok = high->cnt && look_up_high_watermarks(c->cli, high, timeout_ms) &&
		  !rd_kafka_offsets_for_times(c->client, stable, timeout_ms);

	for (int i = 0; ok && i < high->cnt; i++) {
		const rd_kafka_topic_partition_t *one = &high->elems[i];
		int64_t until = consume_range_get_partition(c, one->topic, one->partition)->until;

		if (one->offset <= until || stable->elems[i].offset != until)
			continue;
		fprintf(stderr,
			"note: an open transaction holds back %s-%d from offset %" PRId64
			"; see weir txn list, or add --isolation-level read_uncommitted\n",
			one->topic, one->partition, until);
		break;
	}
	rd_kafka_topic_partition_list_destroy(stable);
	rd_kafka_topic_partition_list_destroy(high);
}
