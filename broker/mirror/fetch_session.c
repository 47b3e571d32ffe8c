/* fetch_session.c - the Fetch requests to one broker of the source.
 *
 * An incremental fetch session (KIP-227) names only the partitions that moved.  A source that
 * grants none gets full requests, in which the partitions that got records last come last. */
#include "broker/mirror/bandwidth.h"
#include "broker/mirror/fetch_priv.h"
#include "common/base/mark.h"
#include "kafka/apis.h"

#define VERSION_MIN 10     /* zstd */
#define VERSION_BY_NAME 12 /* the last one */
#define VERSION_MAX 16
#define PARTITION_BYTES (2 << 20)
#define RESPONSE_BYTES (16 << 20)
#define WAIT_MIN_MS 500
#define WAIT_MAX_MS 3000
#define WAIT_MS_PER_MEMBER 2 /* an empty poll costs the source a read of each */
#define SIDE_WAIT_MS 50
#define TIMEOUT_MS 10000
#define FRUITLESS_MS 20 /* between two requests, if the first changed nothing */
#define THROTTLE_MAX_MS 60000

struct forgotten {
	struct list node;
	struct uuid id;
	int32_t number;
	size_t name_bytes;
	char name[];
};

/* ---- lines ----------------------------------------------------------------------------------- */

void line_init(struct fetch_line *line, struct fetcher *f, struct source_link *link,
	       struct source_call call)
{
	*line = (struct fetch_line){ .call = call, .fetcher = f, .link = link };
	arena_init(&line->arena, FETCH_ARENA_MAX);
	line->call.arena = &line->arena;
}

void line_send(struct fetch_line *line)
{
	struct fetcher *f = line->fetcher;

	arena_reset(&line->arena);
	line->is_busy = true;
	line->sent_ms = env_mono_ms(f->shard->env);
	line->overdue_ms = line->sent_ms + FETCH_OVERDUE_MS;
	source_send(fetcher_get_source(f), &line->call);
}

void line_fini(struct fetch_line *line)
{
	source_cancel(&line->call);
	arena_fini(&line->arena);
}

/* ---- members --------------------------------------------------------------------------------- */

static void note_change(struct mirror_partition *mp, struct copier_position position)
{
	mp->position = position;
	mp->stamp = ++mp->fetcher->n_stamps;
	if (list_empty(&mp->change))
		list_push_back(&mp->link->changes, &mp->change);
}

static struct copier_position get_position(struct mirror_partition *mp)
{
	struct copy_view view = fetch_make_view(mp);

	return copier_get_position(&mp->copier, &view);
}

void link_note_position(struct mirror_partition *mp)
{
	struct copier_position now = get_position(mp);

	if (now.offset != mp->position.offset || now.last_epoch != mp->position.last_epoch)
		note_change(mp, now);
}

void link_note_silence(struct mirror_partition *mp, const struct copy_view *view)
{
	struct copier *c = &mp->copier;
	struct copy_view then;

	if (!mp->is_heard || mp->link->heard_ms <= c->contact_ms)
		return;
	then = *view;
	then.response_age_ms = mp->link->heard_age_ms;
	copier_note_range(c, &then, c->source_start, c->source_end, mp->link->heard_ms);
}

void link_join(struct source_link *link, struct mirror_partition *mp)
{
	fetch_leave_place(mp);
	mp->place = PLACE_FETCHING;
	mp->link = link;
	list_push_back(&link->members, &mp->queue);
	link->n_members++;
	link->n_outside++;
	note_change(mp, get_position(mp));
}

static void set_in_session(struct mirror_partition *mp, bool in_session)
{
	mp->link->n_outside += (int)mp->in_session - (int)in_session;
	mp->in_session = in_session;
	mp->is_heard &= in_session;
}

void link_leave(struct mirror_partition *mp)
{
	struct source_link *link = mp->link;
	struct str name = mp->partition->topic;

	if (mp->in_session) {
		struct forgotten *gone = mem_alloc(sizeof(*gone) + name.n);

		gone->id = mp->source_topic_id;
		gone->number = mp->partition->number;
		gone->name_bytes = name.n;
		memcpy(gone->name, name.at, name.n);
		list_push_back(&link->forgotten, &gone->node);
	}
	if (mp->partition->state == PARTITION_OPEN && mp->is_copy) {
		struct copy_view view = fetch_make_view(mp);

		link_note_silence(mp, &view);
	}
	set_in_session(mp, false);
	mp->is_held = false;
	list_remove(&mp->change);
	link->n_members--;
	link->n_outside--;
}

static void clear_forgotten(struct source_link *link)
{
	LIST_FOR (gone, &link->forgotten, struct forgotten, node)
		mem_free(gone);
	list_init(&link->forgotten);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Neighbours of one topic share an entry. */
static void add_partition(struct fetch_request *in, struct fetch_request_partition *row,
			  struct fetch_line *line, struct mirror_partition *mp, int16_t version)
{
	struct fetch_request_topic *t = &in->topics[i32_max(in->n_topics, 1) - 1];
	bool by_id = version > VERSION_BY_NAME;

	if (in->n_topics == 0 || !(by_id ? uuid_eq(t->topic_id, mp->source_topic_id)
					 : str_eq(t->topic, mp->partition->topic))) {
		t = &in->topics[in->n_topics++];
		t->topic_id = mp->source_topic_id;
		t->topic = by_id ? STR("") : arena_str(&line->arena, mp->partition->topic);
		t->partitions = row;
	}
	t->n_partitions++;
	row->partition = mp->partition->number;
	row->current_leader_epoch = mp->copier.source_epoch;
	row->fetch_offset = mp->position.offset;
	row->last_fetched_epoch = mp->position.last_epoch;
	row->partition_max_bytes = PARTITION_BYTES;
	mp->told[line - line->link->lines] = mp->stamp;
}

/* The version was chosen before a partition without a topic id joined. */
static bool can_name(const struct mirror_partition *mp, int16_t version)
{
	return version <= VERSION_BY_NAME || !uuid_is_zero(mp->source_topic_id);
}

static struct fetch_request *new_request(struct fetch_line *line, int32_t n, int64_t wait_ms,
					 struct fetch_request_partition **rows)
{
	struct fetch_request *in = schema_new(&fetch_request_schema, &line->arena, 1);

	in->max_wait_ms = (int32_t)wait_ms;
	in->min_bytes = 1;
	in->max_bytes = throttle_piece(line->link->fetcher->rate, RESPONSE_BYTES);
	in->rack_id = STR("");
	in->topics = schema_new(&fetch_request_topic_schema, &line->arena, n + 1);
	*rows = schema_new(&fetch_request_partition_schema, &line->arena, n + 1);
	return in;
}

static int32_t count_nodes(const struct list *l)
{
	int32_t n = 0;

	for (const struct list *node = l->next; node != l; node = node->next)
		n++;
	return n;
}

/* Kafka adds before it forgets.  So a partition that is back is held for the next request. */
static void fill_forgotten(struct fetch_line *line, struct fetch_request *in, int16_t version)
{
	struct source_link *link = line->link;
	struct arena *mem = &line->arena;

	if (list_empty(&link->forgotten))
		return;
	in->forgotten_topics_data = schema_new(&fetch_request_forgotten_topic_schema, mem,
					       count_nodes(&link->forgotten));
	LIST_FOR (gone, &link->forgotten, struct forgotten, node) {
		struct fetch_request_forgotten_topic *t =
			&in->forgotten_topics_data[in->n_forgotten_topics_data++];
		struct mirror_partition *mp;

		t->topic = arena_str(mem, (struct str){ gone->name, gone->name_bytes });
		t->topic_id = version > VERSION_BY_NAME ? gone->id : (struct uuid){ { 0 } };
		t->partitions = arena_must(mem, sizeof(*t->partitions));
		t->partitions[t->n_partitions++] = gone->number;
		mp = fetcher_find(link->fetcher, t->topic, t->topic_id, gone->number);
		if (mp && mp->place == PLACE_FETCHING && mp->link == link)
			mp->is_held = true;
	}
	clear_forgotten(link);
}

static void begin_session(struct source_link *link, int16_t version)
{
	link->session_epoch = 0;
	link->session_version = version;
	clear_forgotten(link);
	LIST_FOR (mp, &link->members, struct mirror_partition, queue) {
		set_in_session(mp, false);
		list_remove(&mp->change);
		list_push_back(&link->changes, &mp->change);
	}
}

static const void *build_session_fetch(struct source_call *call, int16_t version)
{
	struct fetch_line *line = CONTAINER_OF(call, struct fetch_line, call);
	struct source_link *link = line->link;
	int64_t wait_ms = i64_max(WAIT_MIN_MS, (int64_t)link->n_members * WAIT_MS_PER_MEMBER);
	struct fetch_request_partition *rows;
	struct fetch_request *in;

	if (link->session_epoch == 0 || version != link->session_version)
		begin_session(link, version);
	in = new_request(line, count_nodes(&link->changes), i64_min(wait_ms, WAIT_MAX_MS), &rows);
	in->session_id = link->session_id; /* with epoch 0 it closes the old one */
	in->session_epoch = link->session_epoch;
	fill_forgotten(line, in, version);
	LIST_FOR (mp, &link->changes, struct mirror_partition, change) {
		if (mp->is_held || !can_name(mp, version)) {
			mp->is_held = false;
			in->max_wait_ms = 0;
			continue;
		}
		list_remove(&mp->change);
		/* The response to a newcomer tells whether it follows: that should not wait. */
		if (!mp->in_session && mp->told[LINE_SESSION] != mp->stamp &&
		    mp->copier.wait != COPIER_WAITS_NOT)
			in->max_wait_ms = 0;
		set_in_session(mp, true);
		add_partition(in, rows++, line, mp, version);
	}
	line->may_wait = in->max_wait_ms > 0;
	line->overdue_ms =
		env_mono_ms(link->fetcher->shard->env) + in->max_wait_ms + FETCH_OVERDUE_MS;
	return in;
}

static const void *build_side_fetch(struct source_call *call, int16_t version)
{
	struct fetch_line *line = CONTAINER_OF(call, struct fetch_line, call);
	struct fetch_request_partition *rows;
	struct fetch_request *in = new_request(line, line->link->n_outside, SIDE_WAIT_MS, &rows);

	LIST_FOR (mp, &line->link->members, struct mirror_partition, queue)
		if (!mp->in_session && can_name(mp, version))
			add_partition(in, rows++, line, mp, version);
	line->may_wait = true;
	return in;
}

void link_send_fetches(struct source_link *link)
{
	struct fetcher *f = link->fetcher;
	struct fetch_line *session = &link->lines[LINE_SESSION], *side = &link->lines[LINE_SIDE];
	struct fetch_line *line = session->is_busy ? side : session;

	if (link->n_members == 0 || line->is_busy ||
	    (line == side && (link->n_outside == 0 || !session->may_wait)))
		return;
	if (link->not_before_us > env_mono_us(f->shard->env)) {
		fetcher_wake_at(f, link->not_before_us);
		return;
	}
	line->may_wait = false; /* until it is built */
	line->call.version_max = f->n_without_id > 0 ? VERSION_BY_NAME : VERSION_MAX;
	line_send(line);
}

/* ---- responses ------------------------------------------------------------------------------- */

static void delay_link(struct source_link *link, int64_t until_us)
{
	link->not_before_us = i64_max(link->not_before_us, until_us);
}

/* False: the response changed nothing of the partition. */
static bool take_partition(struct fetch_line *line, const struct fetch_response_topic *t,
			   const struct fetch_response_partition *r)
{
	struct source_link *link = line->link;
	struct mirror_partition *mp =
		fetcher_find(link->fetcher, t->topic, t->topic_id, r->partition_index);
	struct str records = { (const char *)r->records.at, (size_t)i32_max(r->records.n, 0) };
	uint64_t stamp = mp ? mp->told[line - link->lines] : 0;
	enum copier_action action;
	struct copy_view view;

	if (!mp || mp->place != PLACE_FETCHING || mp->link != link || mp->stamp != stamp)
		return true;
	view = fetch_make_view(mp);
	view.response_age_ms = view.now_ms - line->sent_ms;
	link_note_silence(mp, &view);
	action = copier_take_response(&mp->copier, &view, r);
	/* An error or a redirection tells no range that silence could confirm. */
	mp->is_heard = (mp->is_heard || line == &link->lines[LINE_SESSION]) &&
		       mp->copier.contact_ms == view.now_ms;
	if (records.n > 0) {
		list_remove(&mp->queue);
		list_push_back(&link->members, &mp->queue);
	}
	fetch_carry_out(mp, action, records);
	return mp->place != PLACE_FETCHING || mp->stamp != stamp;
}

static void take_partitions(struct fetch_line *line, const struct fetch_response *out)
{
	struct source_link *link = line->link;
	struct fetcher *f = link->fetcher;
	int64_t now_us = env_mono_us(f->shard->env), bytes = 0;
	bool has_changes = false;

	for (int32_t i = 0; i < out->n_responses; i++)
		for (int32_t j = 0; j < out->responses[i].n_partitions; j++) {
			const struct fetch_response_partition *r = &out->responses[i].partitions[j];

			bytes += i32_max(r->records.n, 0);
			has_changes |= take_partition(line, &out->responses[i], r);
		}
	if (bytes > 0 && f->rate != THROTTLE_NONE)
		delay_link(link, bandwidth_book(f->bandwidth, f->rate, now_us, bytes));
	if (!has_changes && line->may_wait)
		delay_link(link, (line->sent_ms + FRUITLESS_MS) * 1000);
	if (out->throttle_time_ms > 0) { /* the source may have left out partitions */
		delay_link(link, now_us + i64_min(out->throttle_time_ms, THROTTLE_MAX_MS) * 1000);
	} else if (line == &link->lines[LINE_SESSION]) {
		link->heard_ms = now_us / 1000;
		link->heard_age_ms = link->heard_ms - line->sent_ms;
	}
}

static void advance_session(struct source_link *link, const struct fetch_response *out)
{
	link->session_id = out->session_id;
	if (out->session_id == 0)
		link->session_epoch = 0;
	else
		link->session_epoch =
			link->session_epoch == INT32_MAX ? 1 : link->session_epoch + 1;
}

static bool is_session_error(int16_t code)
{
	return code == KERR_FETCH_SESSION_ID_NOT_FOUND ||
	       code == KERR_INVALID_FETCH_SESSION_EPOCH ||
	       code == KERR_FETCH_SESSION_TOPIC_ID_ERROR;
}

static void on_fetch_response(struct source_call *call, enum err e, const void *response)
{
	struct fetch_line *line = CONTAINER_OF(call, struct fetch_line, call);
	struct source_link *link = line->link;
	struct fetcher *f = link->fetcher;
	const struct fetch_response *out = response;
	int64_t now_ms = env_mono_ms(f->shard->env);

	line->is_busy = false;
	if ((e || out->error_code != KERR_NONE) && line == &link->lines[LINE_SESSION])
		link->session_epoch = 0;
	if (e) {
		fetcher_fail_queue(f, &link->members, source_get_problem(f->source));
	} else if (out->error_code == KERR_NONE) {
		if (line == &link->lines[LINE_SESSION])
			advance_session(link, out);
		take_partitions(line, out);
	} else if (is_session_error(out->error_code)) {
		MARK(mirror_session_lost);
		delay_link(link, (line->sent_ms + FRUITLESS_MS) * 1000);
	} else {
		LIST_FOR (mp, &link->members, struct mirror_partition, queue) {
			fetch_back_off(mp);
			copier_take_error(&mp->copier, out->error_code, now_ms);
		}
	}
	fetcher_send_due(f);
}

/* ---- links ----------------------------------------------------------------------------------- */

struct source_link *link_of(struct fetcher *f, int32_t broker)
{
	struct source_link *link;

	LIST_FOR (known, &f->links, struct source_link, node)
		if (known->broker == broker)
			return known;
	link = mem_alloc(sizeof(*link));
	link->fetcher = f;
	link->broker = broker;
	link->heard_ms = COPIER_NEVER;
	list_init(&link->members);
	list_init(&link->changes);
	list_init(&link->forgotten);
	for (int i = 0; i < FETCH_LINES; i++)
		line_init(&link->lines[i], f, link,
			  (struct source_call){ .broker = broker,
						.lane = i,
						.key = API_FETCH,
						.version_min = VERSION_MIN,
						.build = i == LINE_SESSION ? build_session_fetch
									   : build_side_fetch,
						.timeout_ms = TIMEOUT_MS,
						.done = on_fetch_response });
	lookup_init_range(link);
	lookup_init_retention(link);
	list_push_back(&f->links, &link->node);
	return link;
}

void link_free(struct source_link *link)
{
	ASSERT(link->n_members == 0);
	for (int i = 0; i < FETCH_LINES; i++)
		line_fini(&link->lines[i]);
	line_fini(&link->range);
	line_fini(&link->retention);
	clear_forgotten(link);
	list_remove(&link->node);
	mem_free(link);
}
