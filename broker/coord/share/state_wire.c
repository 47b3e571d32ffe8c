#include "broker/coord/share/state_wire.h"

#include "broker/core/share/state_record.h"
#include "common/wire/header.h"
#include "kafka/apis.h"

#define NUMBER(name, field)                                                                        \
	{ name, offsetof(struct share_state_op, field),                                            \
	  sizeof(((struct share_state_op *)NULL)->field) }

static const struct number {
	const char *name;
	size_t at, size;
} numbers[] = {
	NUMBER("partition", partition),
	NUMBER("state_epoch", state_epoch),
	NUMBER("leader_epoch", leader_epoch),
	NUMBER("start_offset", start_offset),
	NUMBER("delivery_complete_count", n_complete),
};

static const int16_t api_keys[] = {
	[SHARE_STATE_INITIALIZE] = API_INITIALIZE_SHARE_GROUP_STATE,
	[SHARE_STATE_READ] = API_READ_SHARE_GROUP_STATE,
	[SHARE_STATE_WRITE] = API_WRITE_SHARE_GROUP_STATE,
	[SHARE_STATE_DELETE] = API_DELETE_SHARE_GROUP_STATE,
	[SHARE_STATE_SUMMARIZE] = API_READ_SHARE_GROUP_STATE_SUMMARY,
};

const struct kafka_api *state_wire_get_api(enum share_state_verb verb)
{
	return api_find(api_keys[verb]);
}

enum share_state_verb state_wire_get_verb(int api_key)
{
	for (size_t i = 0; i < ARRAY_LEN(api_keys); i++)
		if (api_keys[i] == api_key)
			return (enum share_state_verb)i;
	UNREACHABLE();
}

static const struct number *find_number(const struct schema_row *row)
{
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		if (strcmp(numbers[i].name, row->name) == 0)
			return &numbers[i];
	UNREACHABLE();
}

/* A message ends with its topics, after the group id in a request; a topic has its id, then its
 * partitions. */
static const struct schema_row *get_last_row(const struct schema *s)
{
	return &s->rows[s->n_rows - 1];
}

static void set_array(const struct schema_row *row, void *in, const void *v, int32_t n)
{
	memcpy((char *)in + row->at, (const void *)&v, sizeof(v));
	memcpy((char *)in + row->n_at, &n, sizeof(n));
}

static const char *get_array(const struct schema_row *row, const void *in, int32_t *n)
{
	const char *v;

	memcpy((void *)&v, (const char *)in + row->at, sizeof(v));
	memcpy(n, (const char *)in + row->n_at, sizeof(*n));
	return v;
}

static void fill_partition(const struct schema *s, char *to, const struct share_state_op *op,
			   struct arena *a)
{
	int16_t error = (int16_t)op->error;
	struct str message = str_of(op->message);

	for (const struct schema_row *row = s->rows; row != s->rows + s->n_rows; row++) {
		if (row->is_array) {
			set_array(row, to, state_batches_pack(a, op->ranges, op->n_ranges),
				  op->n_ranges);
		} else if (row->kind == KIND_I16) {
			memcpy(to + row->at, &error, sizeof(error));
		} else if (row->kind == KIND_STR) {
			memcpy(to + row->at, &message, sizeof(message));
		} else {
			const struct number *number = find_number(row);

			memcpy(to + row->at, (const char *)op + number->at, number->size);
		}
	}
}

void state_wire_fill(const struct schema *s, void *message, const struct share_state_op *ops,
		     int32_t n, struct arena *a)
{
	const struct schema *topic = get_last_row(s)->sub, *partition = get_last_row(topic)->sub;
	char *topics = schema_new(topic, a, n), *partitions = schema_new(partition, a, n);
	int32_t n_topics = 0;

	if (n > 0 && s->rows[0].kind == KIND_STR)
		memcpy((char *)message + s->rows[0].at, &ops->group, sizeof(ops->group));
	for (int32_t from = 0, to = 0; from < n; from = to) {
		char *t = topics + (size_t)topic->size * (size_t)n_topics++;

		for (; to < n && uuid_eq(ops[to].topic_id, ops[from].topic_id); to++)
			fill_partition(partition, partitions + (size_t)partition->size * (size_t)to,
				       &ops[to], a);
		memcpy(t + topic->rows[0].at, &ops[from].topic_id, sizeof(struct uuid));
		set_array(get_last_row(topic), t,
			  partitions + (size_t)partition->size * (size_t)from, to - from);
	}
	set_array(get_last_row(s), message, topics, n_topics);
}

static void read_partition(const struct schema *s, const char *from, struct share_state_op *op,
			   struct arena *a)
{
	int16_t error = KERR_NONE;

	for (const struct schema_row *row = s->rows; row != s->rows + s->n_rows; row++) {
		if (row->is_array) {
			const void *batches = get_array(row, from, &op->n_ranges);

			op->ranges = state_batches_unpack(a, batches, op->n_ranges);
		} else if (row->kind == KIND_I16) {
			memcpy(&error, from + row->at, sizeof(error));
		} else if (row->kind != KIND_STR) {
			const struct number *number = find_number(row);

			memcpy((char *)op + number->at, from + row->at, number->size);
		}
	}
	op->error = (enum kerr)error;
}

struct share_state_op *state_wire_read(const struct schema *s, const void *message, int32_t n_max,
				       struct arena *a, int32_t *n)
{
	const struct schema *topic = get_last_row(s)->sub, *partition = get_last_row(topic)->sub;
	struct share_state_op blank = {
		.state_epoch = -1, .leader_epoch = -1, .n_complete = -1, .start_offset = -1
	};
	struct share_state_op *ops;
	int32_t n_topics, n_partitions;
	const char *topics = get_array(get_last_row(s), message, &n_topics);
	int64_t n_all = 0;

	for (int32_t i = 0; i < n_topics; i++) {
		(void)get_array(get_last_row(topic), topics + (size_t)topic->size * (size_t)i,
				&n_partitions);
		n_all += n_partitions;
	}
	*n = 0;
	if (n_all > n_max)
		return NULL;
	ops = arena_must(a, sizeof(*ops) * (size_t)n_all + 1);
	if (s->rows[0].kind == KIND_STR)
		memcpy(&blank.group, (const char *)message + s->rows[0].at, sizeof(blank.group));
	for (int32_t i = 0; i < n_topics; i++) {
		const char *t = topics + (size_t)topic->size * (size_t)i;
		const char *partitions = get_array(get_last_row(topic), t, &n_partitions);

		memcpy(&blank.topic_id, t + topic->rows[0].at, sizeof(blank.topic_id));
		for (int32_t j = 0; j < n_partitions; j++) {
			ops[*n] = blank;
			read_partition(partition, partitions + (size_t)partition->size * (size_t)j,
				       &ops[(*n)++], a);
		}
	}
	return ops;
}
