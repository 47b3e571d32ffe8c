/* ctl_tier.c - changes of remote logs.  Each is one record, which raises the row's version.
 *
 * A request names the version that it was decided on, so a repeated or overtaken one is refused. */
#include "controller/core/ctl_tier.h"

#include "common/base/text.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/meta/remote_log.h"
#include "common/meta/topic_names.h"

#define KEEP_MS_MAX (INT64_MAX / 4)
#define FORGET_IDS_MAX 1024
#define ABANDONED_MANY 128
#define ABANDONED_PER_KEEP 12 /* once they are many: with the defaults, one in five minutes */

struct change {
	Weir__RemoteLogRecord to;
	struct ctl_result *r;
	const struct remote_log *was;
	/* What the record points to: a segment, and as garbage the upload and the checkpoint. */
	struct remote_segment segment;
	int64_t length, due_ms[2];
	uint64_t garbage_ids[2];
	protobuf_c_boolean abandoned[2];
};

static const struct kerr_why fine = { KERR_NONE, NULL };

#define INVALID(...) because(c->r, KERR_INVALID_REQUEST, __VA_ARGS__)

static struct change *begin_change(struct ctl_result *r, const struct remote_log *was)
{
	struct change *c = arena_must(r->arena, sizeof(*c));

	*c = (struct change){ .to = remote_log_make_record(was), .r = r, .was = was };
	c->to.topic_id = uuid_dup(r, was->topic_id);
	c->to.deleted_name = zdup(r, was->deleted_name);
	c->to.version++;
	c->to.garbage_ids = c->garbage_ids;
	c->to.garbage_due_ms = c->due_ms;
	c->to.garbage_abandoned = c->abandoned;
	return c;
}

/* The row of a deleted topic goes with its last object. */
static void emit_change(struct change *c)
{
	size_t n_objects = (size_t)c->was->n_segments + (size_t)c->was->n_garbage +
			   c->to.n_garbage_ids - c->to.n_forgotten_ids;

	c->to.has_removed = c->to.removed = c->to.deleted_ms && !c->to.is_open && n_objects == 0;
	emit(c->r, WEIR__METADATA_RECORD__BODY_REMOTE_LOG)->remote_log = &c->to;
}

/* Never 0, which stands for no time in a row. */
static int64_t get_time_after(const struct change *c, int64_t keep_ms)
{
	return i64_max(c->r->cmd->cluster_ms, 1) + i64_min(keep_ms, KEEP_MS_MAX);
}

static void move_to_garbage(struct change *c, uint64_t *id, int64_t due_ms)
{
	size_t n = c->to.n_garbage_ids;

	if (*id == 0)
		return;
	c->garbage_ids[n] = *id;
	c->due_ms[n] = due_ms;
	c->abandoned[n] = id == &c->to.upload_id;
	c->to.n_garbage_ids = c->to.n_garbage_due_ms = c->to.n_garbage_abandoned = n + 1;
	*id = 0;
}

static void abandon_upload(struct change *c)
{
	move_to_garbage(c, &c->to.upload_id, get_time_after(c, c->was->upload_keep_ms));
}

/* An upload continues the log at its end, so it cannot commit once that has moved. */
static void set_range(struct change *c, int64_t start, int64_t end, int64_t keep_ms)
{
	if (end != c->was->end)
		abandon_upload(c);
	c->to.start = start;
	c->to.end = end;
	c->to.has_trimmed_due_ms = true;
	c->to.trimmed_due_ms = get_time_after(c, keep_ms);
}

static struct topic_conf get_conf(const struct ctl_result *r, const struct image_topic *t)
{
	struct topic_conf conf;

	topic_conf_of(&r->ctl->options->topic, r->ctl->image, -1, t, &conf);
	return conf;
}

/* Once remote logs are in use, older voters are refused, so one that is down blocks nothing. */
static struct kerr_why open_log(struct change *c, const struct image_topic *t,
				const Weir__AlterTier *m)
{
	uint64_t store_id = remote_logs_get_store_id(c->r->ctl->image);
	struct topic_conf conf = get_conf(c->r, t);
	const char *old = explain_missing_store(c->r);

	if (!t || !conf.remote_storage || conf.is_compacted || topic_name_internal(t->name))
		return INVALID("the topic is not tiered");
	if (c->was->is_open || !m->has_offset || m->store_id == 0)
		return INVALID("only a closed remote log opens, with an offset and a store's id");
	if (old || (store_id == 0 && (old = c->r->cmd->old_voter)))
		return because(c->r, KERR_UNSUPPORTED_VERSION, "%s", old);
	if (store_id != 0 && store_id != m->store_id)
		return INVALID("broker %d has another object store than the cluster: check its "
			       "remote.storage.url",
			       m->broker);
	/* A recovery may have lost an earlier row.  Readers of the store trust the highest id, and
	 * each of that row's versions took an offset. */
	if (c->was->version == 0)
		c->to.version += i64_min(c->r->ctl->image->history.recovered.offset, INT32_MAX);
	c->to.is_open = true;
	c->to.store_id = m->store_id;
	c->to.start = c->to.end = m->offset;
	c->to.description = 0;
	c->to.uploaded_ms = get_time_after(c, 0);
	c->to.reason = zprintf(c->r, "opened at offset %lld", (long long)m->offset);
	return fine;
}

/* While the store is down, each attempt may leave garbage.  Attempts are slowed and not stopped,
 * because the leader may need a checkpoint before it can delete anything. */
static bool must_pause_uploads(const struct change *c, int64_t keep_ms)
{
	int64_t due_ms = get_time_after(c, keep_ms), newest_ms = 0;
	int32_t end = remote_log_find_due(c->was, due_ms), n = 0;

	for (int32_t i = i32_max(end - 2 * ABANDONED_MANY, 0); i < end; i++) {
		struct remote_garbage g = remote_log_get_garbage(c->was, i);

		n += g.is_abandoned;
		newest_ms = g.is_abandoned ? g.due_ms : newest_ms;
	}
	return n >= ABANDONED_MANY && due_ms - newest_ms < keep_ms / ABANDONED_PER_KEEP;
}

static struct kerr_why begin_upload(struct change *c, const Weir__AlterTier *m)
{
	if (!m->has_nonce || !m->has_keep_ms || c->to.version > UINT32_MAX)
		return INVALID("an upload needs a nonce, keep_ms and a version of 32 bits");
	if (must_pause_uploads(c, m->keep_ms))
		return because(c->r, KERR_THROTTLING_QUOTA_EXCEEDED,
			       "many uploads of this partition have failed, so the next one waits");
	abandon_upload(c);
	c->to.upload_id = (uint64_t)c->to.version << 32 | m->nonce;
	c->to.upload_keep_ms = m->keep_ms;
	if (c->to.deleted_ms) /* unlike this request, the deletion waited for no confirmed clock */
		c->to.deleted_ms = get_time_after(c, 0);
	return fine;
}

static struct kerr_why append_segment(struct change *c, const Weir__AlterTier *m)
{
	Weir__RemoteLogRecord *to = &c->to;

	if (m->bytes < 0 || m->offset <= to->end || m->last_epoch < -1 || to->deleted_ms)
		return INVALID("the segment does not continue the remote log of an existing topic");
	if (!remote_txns_are_valid(m->open_txns))
		return INVALID("the list of open transactions is malformed or too long");
	if (c->r->cmd->tier.n_segments >= REMOTE_SEGMENTS_MAX)
		return because(c->r, KERR_POLICY_VIOLATION,
			       "the cluster has its maximum of %d remote segments: shorten the "
			       "retention of tiered topics",
			       REMOTE_SEGMENTS_MAX);
	c->segment = (struct remote_segment){ m->id,     to->end,
					      m->offset, m->max_timestamp_ms,
					      m->bytes,  m->has_last_epoch ? m->last_epoch : -1 };
	c->length = m->offset - to->end;
	to->has_segments_base = true;
	to->segments_base = to->end;
	to->segment_ids = &c->segment.id;
	to->segment_lengths = &c->length;
	to->segment_timestamps = &c->segment.max_timestamp_ms;
	to->segment_bytes = &c->segment.bytes;
	to->segment_epochs = &c->segment.last_epoch;
	to->n_segment_ids = to->n_segment_lengths = to->n_segment_timestamps = 1;
	to->n_segment_bytes = to->n_segment_epochs = 1;
	to->end = m->offset;
	to->open_txns = remote_txns_copy(m->open_txns, c->r->arena);
	to->uploaded_ms = get_time_after(c, 0);
	return fine;
}

static struct kerr_why commit_upload(struct change *c, const Weir__AlterTier *m)
{
	if (m->id == 0 || m->id != c->was->upload_id)
		return INVALID("the upload was abandoned, or never begun");
	move_to_garbage(c, &c->to.checkpoint_id, get_time_after(c, m->keep_ms));
	c->to.upload_id = 0;
	c->to.description = m->description;
	if (m->bytes != 0)
		return append_segment(c, m);
	c->to.checkpoint_id = m->id;
	return fine;
}

static struct kerr_why raise_start(struct change *c, const Weir__AlterTier *m)
{
	if (m->offset <= c->was->start || c->was->deleted_ms)
		return INVALID("the start only rises, and only while the topic exists");
	set_range(c, m->offset, i64_max(m->offset, c->was->end), m->keep_ms);
	return fine;
}

/* Only a broker knows its own log.trash.retention.ms. */
static struct kerr_why set_trash_floor(struct change *c, const Weir__AlterTier *m)
{
	if (!c->was->deleted_ms)
		return INVALID("the topic is not deleted");
	c->to.has_trash_floor_ms = true;
	c->to.trash_floor_ms = m->keep_ms;
	return fine;
}

/* The checkpoint goes last, or an older index would describe the log as if it still existed. */
static struct kerr_why close_log(struct change *c, const struct image_topic *t, int64_t keep_ms)
{
	int32_t n = c->was->n_garbage;
	int64_t last_ms = n > 0 ? remote_log_get_garbage(c->was, n - 1).due_ms : 0;

	if (t && get_conf(c->r, t).remote_storage)
		return INVALID("the topic exists and has remote.storage.enable=true");
	set_range(c, c->was->end, c->was->end, keep_ms);
	abandon_upload(c);
	move_to_garbage(c, &c->to.checkpoint_id, i64_max(c->to.trimmed_due_ms, last_ms));
	c->to.is_open = false;
	c->to.reason = zprintf(c->r, "closed");
	return fine;
}

static struct kerr_why forget_garbage(struct change *c, const Weir__AlterTier *m)
{
	bool is_named[REMOTE_FORGET_WINDOW] = { false };

	if (m->n_removed_ids == 0 || m->n_removed_ids > FORGET_IDS_MAX)
		return INVALID("1 to %d objects are forgotten at a time", FORGET_IDS_MAX);
	c->to.forgotten_ids = arena_must(c->r->arena, m->n_removed_ids * sizeof(uint64_t));
	for (size_t i = 0; i < m->n_removed_ids; i++) {
		int32_t place = remote_log_find_garbage(c->was, m->removed_ids[i]);

		if (place < 0 || is_named[place])
			return INVALID("object %016llx is not among the oldest garbage",
				       (unsigned long long)m->removed_ids[i]);
		is_named[place] = true;
		c->to.forgotten_ids[c->to.n_forgotten_ids++] = m->removed_ids[i];
	}
	return fine;
}

static struct kerr_why take_action(struct change *c, const struct image_topic *t,
				   const Weir__AlterTier *m)
{
	if (m->offset < 0 || m->keep_ms < 0)
		return INVALID("an offset or a time is negative");
	if (m->action == WEIR__TIER_ACTION__TIER_OPEN)
		return open_log(c, t, m);
	if (m->store_id != 0 && m->store_id != c->was->store_id)
		return INVALID("the remote log is in another object store");
	if (m->action == WEIR__TIER_ACTION__TIER_FORGET)
		return forget_garbage(c, m);
	if (!c->was->is_open)
		return INVALID("the remote log is not open");
	switch ((int)m->action) {
	case WEIR__TIER_ACTION__TIER_BEGIN: return begin_upload(c, m);
	case WEIR__TIER_ACTION__TIER_COMMIT: return commit_upload(c, m);
	case WEIR__TIER_ACTION__TIER_RAISE_START: return raise_start(c, m);
	case WEIR__TIER_ACTION__TIER_CLOSE: return close_log(c, t, m->keep_ms);
	case WEIR__TIER_ACTION__TIER_KEEP: return set_trash_floor(c, m);
	default: return INVALID("this controller does not know action %d", (int)m->action);
	}
}

static struct kerr_why check_fences(const struct change *c, const struct image_topic *t,
				    const Weir__AlterTier *m)
{
	const struct image_partition *p = t ? image_partition(t, m->partition) : NULL;

	if (!p && !c->was->deleted_ms)
		return because(c->r, KERR_UNKNOWN_TOPIC_OR_PARTITION, "there is no such partition");
	if (p && (p->leader != m->broker || p->leader_epoch != m->leader_epoch))
		return because(c->r, KERR_FENCED_LEADER_EPOCH, "broker %d leads, in epoch %d",
			       p->leader, p->leader_epoch);
	if (m->version != c->was->version)
		return because(c->r, KERR_INVALID_UPDATE_VERSION, "the remote log has version %lld",
			       (long long)c->was->version);
	return fine;
}

void decide_alter_tier(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterTier *m = cmd->tier.m;
	const struct image_topic *t = find_topic_by_id(r->ctl->image, &m->topic_id);
	struct remote_log none = { .partition = m->partition, .trash_ms = -1 };
	const struct remote_log *was = NULL;
	struct kerr_why why;
	struct change *c;

	if (!sender(r, m->broker, m->broker_epoch))
		return;
	if (uuid_of(&m->topic_id, &none.topic_id))
		was = remote_log_find(r->ctl->image, none.topic_id, m->partition);
	c = begin_change(r, was ? was : &none);
	if ((why = check_fences(c, t, m)).code || (why = take_action(c, t, m)).code)
		refuse(r, why.code, "%s", why.message);
	else
		emit_change(c);
}

/* A topic without remote logs is no error: an earlier purge may have removed them. */
void decide_purge_tier(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	struct uuid id;
	bool exists;

	if (!uuid_of(&cmd->purge_tier->topic_id, &id)) {
		refuse(r, KERR_INVALID_REQUEST, "a topic's id has 16 bytes");
		return;
	}
	exists = image_topic_by_id(r->ctl->image, id) != NULL;
	REMOTE_LOGS_FOR (was, r->ctl->image, id) {
		struct change *c;

		if (exists && was->n_garbage == 0)
			continue;
		c = begin_change(r, was);
		c->to.has_purged = c->to.purged = true;
		c->to.reason = zprintf(r, "purged from the trash");
		if (!exists) {
			c->to.deleted_ms = i64_max(was->deleted_ms, 1);
			c->to.trash_ms = 0;
		}
		emit_change(c);
	}
}

/* -1: the topic has none. */
static int64_t get_own_trash_ms(const struct ctl_result *r, const struct image_topic *t)
{
	if (str_null(image_topic_config(t, STR("file.delete.delay.ms"))))
		return -1;
	return i64_min(get_conf(r, t).file_delete_delay_ms, KEEP_MS_MAX);
}

void emit_remote_deletion(struct ctl_result *r, const struct image_topic *t)
{
	REMOTE_LOGS_FOR (was, r->ctl->image, t->id) {
		struct change *c = begin_change(r, was);

		abandon_upload(c);
		c->to.deleted_ms = get_time_after(c, 0);
		c->to.trash_ms = get_own_trash_ms(r, t);
		c->to.deleted_name = zdup(r, t->name);
		emit_change(c);
	}
}

/* The abandoned upload may say that the topic is deleted, so a newer description is needed. */
void emit_remote_undeletion(struct ctl_result *r, struct uuid topic_id)
{
	REMOTE_LOGS_FOR (was, r->ctl->image, topic_id) {
		struct change *c = begin_change(r, was);

		abandon_upload(c);
		c->to.description = 0;
		c->to.deleted_ms = 0;
		c->to.trash_ms = -1;
		c->to.has_trash_floor_ms = false;
		c->to.trash_floor_ms = 0;
		c->to.deleted_name = NULL;
		emit_change(c);
	}
}

/* The brokers' files are not known here, so only a dynamic config replaces the default. */
static int64_t choose_trash_ms(const struct ctl_result *r, const struct image_topic *t)
{
	const struct conf_row *row = dynamic_conf_row(STR("log.trash.retention.ms"));
	const struct image *im = r->ctl->image;
	struct str value = str_of(row->def);
	int64_t ms = get_own_trash_ms(r, t);

	for (int32_t i = 0; i < im->n_broker_configs; i++)
		if (str_eq(im->broker_configs[i].name, str_of(row->name)))
			value = str_trim(im->broker_configs[i].value);
	return ms >= 0 || parse_i64(value, &ms) == ERR_OK ? ms : KEEP_MS_MAX;
}

/* Even a truncation above the end may take records of the upload. */
void emit_remote_truncation(struct ctl_result *r, const struct image_topic *t, int32_t partition,
			    int64_t offset)
{
	const struct remote_log *was = remote_log_find(r->ctl->image, t->id, partition);
	struct change *c;

	if (!was || !was->is_open)
		return;
	c = begin_change(r, was);
	abandon_upload(c);
	c->to.description = 0;
	if (offset < was->end) {
		set_range(c, i64_min(was->start, offset), offset, choose_trash_ms(r, t));
		c->to.reason = zprintf(r, "truncated to offset %lld", (long long)offset);
	}
	emit_change(c);
}
