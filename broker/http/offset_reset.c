/* offset_reset.c - see offset_reset.h.
 *
 *   begin_reset -> on_group: which partitions -> on_offsets: the preview, or OffsetCommit
 *   (for a share group, AlterShareGroupOffsets) -> on_committed */
#include "broker/http/offset_reset.h"

#include "broker/http/group.h"
#include "broker/http/offsets.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/web/json_write.h"
#include "kafka/alter_share_group_offsets.h"
#include "kafka/apis.h"
#include "kafka/offset_commit.h"

#define COMMIT_VERSION 8
#define HAS_MEMBERS "The group has members, which would overwrite the offsets: stop them first."

enum reset_target { RESET_EARLIEST, RESET_LATEST, RESET_OFFSET, RESET_TIME, RESET_SHIFT };
struct reset {
	bool is_commit, is_share;
	enum reset_target target;
	int64_t amount;                  /* the offset, time or shift */
	const struct image_topic *topic; /* NULL: every partition with a committed offset */
	int32_t partition;               /* -1: all of the topic */
	struct group_query group;
	int32_t n_members;
	struct offsets_query offsets;
	int64_t *committed; /* for each of offsets.v; -1: none */
	struct web_call *commit;
};

/* Returns the new offset, within the log; -1 for a shift without a committed offset. */
static int64_t find_new_offset(const struct reset *r, int32_t i)
{
	const int64_t *at = r->offsets.v[i].at;
	int64_t old = r->committed[i], to = r->amount;

	switch (r->target) {
	case RESET_EARLIEST: return at[OFFSET_START];
	case RESET_LATEST: return at[OFFSET_END];
	case RESET_OFFSET: break;
	case RESET_TIME: to = at[OFFSET_AT_TIME]; break;
	case RESET_SHIFT:
		if (old < 0)
			return -1;
		to = old + i64_min(r->amount, INT64_MAX - old);
		break;
	}
	return i64_max(at[OFFSET_START], i64_min(to, at[OFFSET_END]));
}

/* Returns why the partition cannot be reset, or NULL. */
static const char *find_obstacle(const struct reset *r, int32_t i)
{
	if (r->offsets.v[i].error)
		return kerr_text(r->offsets.v[i].error);
	return find_new_offset(r, i) < 0 ? "There is no committed offset to shift." : NULL;
}

static void fill_preview(void *arg, struct writer *w)
{
	const struct reset *r = arg;
	struct json j = { .w = w };

	json_object(&j, NULL);
	json_i64(&j, "members", r->n_members);
	json_array(&j, "partitions");
	for (int32_t i = 0; i < r->offsets.n; i++) {
		const struct partition_offsets *p = &r->offsets.v[i];
		const char *obstacle = find_obstacle(r, i);

		json_object(&j, NULL);
		json_str(&j, "topic", p->topic->name);
		json_i64(&j, "partition", p->number);
		if (r->committed[i] >= 0)
			json_i64(&j, "old", r->committed[i]);
		if (obstacle) {
			json_str(&j, "error", str_of(obstacle));
		} else {
			json_i64(&j, "new", find_new_offset(r, i));
			json_i64(&j, "lag", p->at[OFFSET_END] - find_new_offset(r, i));
		}
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
}

/* ---- the commit ------------------------------------------------------------------------------ */

struct reset_outcome {
	int n_done, code;
};

static void note_result(struct reset_outcome *o, int code)
{
	if (code == KERR_NONE)
		o->n_done++;
	else
		o->code = code;
}

static struct reset_outcome read_commit(const struct offset_commit_response *out)
{
	struct reset_outcome o = { 0 };

	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t k = 0; k < out->topics[i].n_partitions; k++)
			note_result(&o, out->topics[i].partitions[k].error_code);
	return o;
}

static struct reset_outcome read_alter(const struct alter_share_group_offsets_response *out)
{
	struct reset_outcome o = { .code = out->error_code };

	for (int32_t i = 0; out->error_code == KERR_NONE && i < out->n_responses; i++)
		for (int32_t k = 0; k < out->responses[i].n_partitions; k++)
			note_result(&o, out->responses[i].partitions[k].error_code);
	return o;
}

static void on_committed(struct web_request *v)
{
	const struct reset *r = v->work;
	const void *out = r->commit->response;
	struct reset_outcome o;

	if (!out) {
		http_say(v->ask, 503,
			 "The coordinator has not responded: check whether the offsets changed.");
		return;
	}
	o = r->is_share ? read_alter(out) : read_commit(out);
	if (o.n_done > 0)
		log_info("http", "a group's offsets were reset over HTTP",
			 F_STR("principal", v->q->caller->who.principal),
			 F_STR("address", v->q->caller->who.host), F_STR("group", r->group.name),
			 F_I64("partitions", o.n_done));
	if (o.code == KERR_NONE)
		http_say(v->ask, 200, "Offsets reset: %d.", o.n_done);
	else if (o.code == KERR_UNKNOWN_MEMBER_ID || o.code == KERR_NON_EMPTY_GROUP)
		http_say(v->ask, 409, HAS_MEMBERS); /* a member has joined since the check */
	else
		http_say(v->ask, 409, "Offsets reset: %d of %d. %s", o.n_done, r->offsets.n,
			 kerr_text(o.code));
}

/* Refuses the whole reset if one partition cannot be reset; then it responds and returns false. */
static bool check_commit(struct web_request *v, const struct reset *r)
{
	for (int32_t i = 0; i < r->offsets.n; i++) {
		const struct partition_offsets *p = &r->offsets.v[i];
		const char *obstacle = find_obstacle(r, i);

		if ((i == 0 || p->topic != p[-1].topic) &&
		    !web_request_may(v, ACL_READ, ACL_TOPIC, p->topic->name))
			return false;
		if (obstacle) {
			http_say(v->ask, 409, "Nothing was changed. %.*s-%d: %s",
				 (int)p->topic->name.n, p->topic->name.at, p->number, obstacle);
			return false;
		}
	}
	if (r->n_members > 0)
		http_say(v->ask, 409, HAS_MEMBERS);
	else if (r->offsets.n == 0)
		http_say(v->ask, 409, "The group has no committed offsets: name a topic.");
	else
		return true;
	return false;
}

static void send_commit(struct web_request *v, struct reset *r)
{
	struct offset_commit_request *in = WEB_SCHEMA_NEW(v, offset_commit_request, 1);
	struct offset_commit_request_partition *partitions =
		WEB_SCHEMA_NEW(v, offset_commit_request_partition, r->offsets.n);
	struct offset_commit_request_topic *t = NULL;

	in->group_id = r->group.name;
	in->member_id = STR("");
	in->topics = WEB_SCHEMA_NEW(v, offset_commit_request_topic, r->offsets.n);
	for (int32_t i = 0; i < r->offsets.n; i++) {
		const struct partition_offsets *p = &r->offsets.v[i];

		if (!t || !str_eq(t->name, p->topic->name)) {
			t = &in->topics[in->n_topics++];
			t->name = p->topic->name;
			t->partitions = &partitions[i];
		}
		t->n_partitions++;
		partitions[i].partition_index = p->number;
		partitions[i].committed_offset = find_new_offset(r, i);
		partitions[i].committed_metadata = STR("");
	}
	r->commit = web_call_broker(v, r->group.coordinator, API_OFFSET_COMMIT, COMMIT_VERSION, in);
	web_await_calls(v, on_committed);
}

static void send_alter(struct web_request *v, struct reset *r)
{
	struct alter_share_group_offsets_request *in =
		WEB_SCHEMA_NEW(v, alter_share_group_offsets_request, 1);
	struct alter_share_group_offsets_request_partition *partitions =
		WEB_SCHEMA_NEW(v, alter_share_group_offsets_request_partition, r->offsets.n);

	in->group_id = r->group.name;
	in->topics = WEB_SCHEMA_NEW(v, alter_share_group_offsets_request_topic, r->offsets.n);
	for (int32_t i = 0; i < r->offsets.n; i++) {
		const struct partition_offsets *p = &r->offsets.v[i];

		if (i == 0 || p->topic != p[-1].topic) {
			in->topics[in->n_topics].topic_name = p->topic->name;
			in->topics[in->n_topics++].partitions = &partitions[i];
		}
		in->topics[in->n_topics - 1].n_partitions++;
		partitions[i].partition_index = p->number;
		partitions[i].start_offset = find_new_offset(r, i);
	}
	r->commit = web_call_broker(v, r->group.coordinator, API_ALTER_SHARE_GROUP_OFFSETS, 0, in);
	web_await_calls(v, on_committed);
}

static void on_offsets(struct web_request *v)
{
	struct reset *r = v->work;

	offsets_collect(&r->offsets);
	if (!r->is_commit)
		web_request_reply(v, JSON_TYPE, fill_preview, r);
	else if (check_commit(v, r))
		(r->is_share ? send_alter : send_commit)(v, r);
}

/* ---- the partitions -------------------------------------------------------------------------- */

static void add_partition(struct reset *r, const struct image_topic *t, int32_t number, int64_t old)
{
	r->committed[r->offsets.n] = old;
	r->offsets.v[r->offsets.n++] = (struct partition_offsets){ .topic = t, .number = number };
}

static void add_topic(struct reset *r, const Weir__GroupLag *g)
{
	int32_t first = i32_max(r->partition, 0);
	int32_t end = r->partition < 0 ? r->topic->n_partitions : first + 1;

	for (int32_t i = first; i < end; i++)
		add_partition(r, r->topic, i, -1);
	for (size_t i = 0; i < g->n_partitions; i++) {
		const Weir__PartitionLag *p = g->partitions[i];

		if (str_eq(str_of(p->topic), r->topic->name) && p->partition >= first &&
		    p->partition < end)
			r->committed[p->partition - first] = p->committed;
	}
}

static void add_committed(struct reset *r, const struct image *im, const Weir__GroupLag *g)
{
	for (size_t i = 0; i < g->n_partitions; i++) {
		const Weir__PartitionLag *p = g->partitions[i];
		const struct image_topic *t = image_topic_named(im, str_of(p->topic));

		if (t && image_partition(t, p->partition) && (p->committed >= 0 || p->share))
			add_partition(r, t, p->partition, p->committed);
	}
}

static void on_group(struct web_request *v)
{
	struct reset *r = v->work;
	const Weir__GroupLags *m = group_read_lag(v, &r->group);
	size_t cap;

	if (!m)
		return;
	cap = r->topic ? (size_t)r->topic->n_partitions : m->groups[0]->n_partitions + 1;
	r->offsets.v = arena_must(&v->ask->mem, cap * sizeof(*r->offsets.v));
	r->committed = arena_must(&v->ask->mem, cap * sizeof(*r->committed));
	r->n_members = m->groups[0]->members;
	r->is_share = m->groups[0]->share != NULL;
	if (r->topic)
		add_topic(r, m->groups[0]);
	else
		add_committed(r, v->q->image, m->groups[0]);
	r->offsets.time_ms = r->target == RESET_TIME ? r->amount : -1;
	offsets_send(v, &r->offsets);
	web_await_calls(v, on_offsets);
}

/* ---- the query ------------------------------------------------------------------------------- */

/* A value that cannot be decoded counts too: a reset must not widen because of a typing error. */
static bool has_parameter(const struct http_ask *a, const char *name)
{
	struct str rest = a->request.query, one, key;

	while (str_cut(&rest, '&', &one))
		if (str_cut(&one, '=', &key) && str_eq(key, str_of(name)))
			return true;
	return false;
}

static bool read_target(struct http_ask *a, struct reset *r)
{
	static const char *const names[] = {
		[RESET_OFFSET] = "offset", [RESET_TIME] = "time_ms", [RESET_SHIFT] = "shift"
	};
	struct str to = http_text(&a->mem, a->request.query, "to");
	bool is_valid = str_eq(to, STR("earliest")) || str_eq(to, STR("latest"));
	int n = has_parameter(a, "to");

	r->target = str_eq(to, STR("earliest")) ? RESET_EARLIEST : RESET_LATEST;
	for (int target = RESET_OFFSET; target <= RESET_SHIFT; target++) {
		if (!has_parameter(a, names[target]))
			continue;
		n++;
		r->target = (enum reset_target)target;
		r->amount = http_number(a->request.query, names[target], INT64_MIN);
		is_valid = target == RESET_SHIFT ? r->amount > INT64_MIN : r->amount >= 0;
	}
	return n == 1 && is_valid;
}

static void begin_reset(struct web_request *v, bool is_commit)
{
	struct reset *r = v->work = WEB_REQUEST_NEW(v, struct reset);
	enum acl_op op = is_commit ? ACL_READ : ACL_DESCRIBE;
	const struct image_topic *t = NULL;

	r->is_commit = is_commit;
	r->partition = -1;
	if (!read_target(v->ask, r)) {
		http_say(v->ask, 400,
			 "the request must have exactly one of to=earliest, to=latest, offset=N, "
			 "time_ms=N and shift=N");
		return;
	}
	if (has_parameter(v->ask, "partition")) {
		if (!(t = web_request_partition(v, op, &r->partition)))
			return;
	} else if (has_parameter(v->ask, "topic") && !(t = web_request_topic(v, op))) {
		return;
	}
	r->topic = t;
	if (group_send_query(v, op, &r->group))
		web_await_calls(v, on_group);
}

void offset_reset_preview(struct web_request *v)
{
	begin_reset(v, false);
}

void offset_reset_commit(struct web_request *v)
{
	begin_reset(v, true);
}
