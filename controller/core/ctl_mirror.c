/* ctl_mirror.c - creates, changes and deletes mirrors; see ctl_mirror.h. */
#include "controller/core/ctl_mirror.h"

#include "common/base/arena_pb.h"
#include "common/base/text.h"
#include "common/meta/topic_names.h"
#include "controller/core/ctl_cuts.h"
#include "controller/core/ctl_tier.h"

#define ADDRESS_MAX (NAME_MAX + 8)

static const struct kerr_why fine = { KERR_NONE, NULL };

/* ---- records and replies --------------------------------------------------------------------- */

void begin_mirror_results(struct ctl_result *r, size_t n)
{
	Weir__MirrorResults *out = arena_must(r->arena, sizeof(*out));

	weir__mirror_results__init(out);
	out->topics = arena_must(r->arena, n * sizeof(Weir__MirrorResult *) + 1);
	r->reply.body_case = WEIR__RESPONSE__BODY_MIRROR;
	r->reply.mirror = out;
}

void add_mirror_result(struct ctl_result *r, struct str topic, struct kerr_why why)
{
	Weir__MirrorResult *m = arena_must(r->arena, sizeof(*m));

	weir__mirror_result__init(m);
	m->name = zdup(r, str_null(topic) ? STR("") : topic);
	m->code = (int32_t)why.code;
	m->message = why.message;
	r->reply.mirror->topics[r->reply.mirror->n_topics++] = m;
}

/* A deep copy: the row that it comes from goes when the record is applied. */
static Weir__MirrorRecord *copy_mirror(struct ctl_result *r, const Weir__MirrorRecord *from)
{
	ProtobufCAllocator in_arena = arena_pb(r->arena);
	uint8_t *packed = arena_must(r->arena, weir__mirror_record__get_packed_size(from));
	size_t n = weir__mirror_record__pack(from, packed);
	Weir__MirrorRecord *m = weir__mirror_record__unpack(&in_arena, n, packed);

	ASSERT(m != NULL);
	return m;
}

Weir__MirrorRecord *emit_mirror(struct ctl_result *r, const Weir__MirrorRecord *from)
{
	Weir__MirrorRecord *m = copy_mirror(r, from);

	emit(r, WEIR__METADATA_RECORD__BODY_MIRROR)->mirror = m;
	return m;
}

/* The generation is the record's offset, so it also grows when a topic leaves and comes back. */
Weir__MirrorTopicRecord *emit_mirror_role(struct ctl_result *r, struct uuid topic,
					  const char *mirror, Weir__MirrorTopicState state)
{
	Weir__MirrorTopicRecord *m = arena_must(r->arena, sizeof(*m));

	weir__mirror_topic_record__init(m);
	m->topic_id = uuid_dup(r, topic);
	m->mirror = zdup(r, str_of(mirror));
	m->state = state;
	m->has_generation = m->has_since_ms = true;
	m->generation = r->ctl->image->offset + r->n_records;
	m->since_ms = r->cmd->wall_ms;
	emit(r, WEIR__METADATA_RECORD__BODY_MIRROR_TOPIC)->mirror_topic = m;
	return m;
}

Weir__MirrorTopicRecord *emit_mirror_state(struct ctl_result *r, const struct image_topic *t,
					   Weir__MirrorTopicState state)
{
	Weir__MirrorTopicRecord *m = emit_mirror_role(r, t->id, t->mirror->mirror.at, state);

	m->generation = i64_max(m->generation, t->mirror->generation + 1);
	m->has_source_topic_id = !uuid_is_zero(t->mirror->source_topic_id);
	m->source_topic_id = uuid_dup(r, t->mirror->source_topic_id);
	m->has_deadline_ms = is_being_promoted(state);
	m->deadline_ms = m->has_deadline_ms ? t->mirror->deadline_ms : 0;
	return m;
}

Weir__PartitionMirroring *mirroring_dup(struct ctl_result *r, const struct image_mirroring *from)
{
	Weir__PartitionMirroring *m = arena_must(r->arena, sizeof(*m));

	*m = mirroring_record(from);
	return m;
}

void emit_mirroring(struct ctl_result *r, const struct image_topic *t, int32_t partition,
		    const struct image_mirroring *to, int32_t min_epoch, const char *reason)
{
	Weir__PartitionChangeRecord *m = arena_must(r->arena, sizeof(*m));

	if (to && to->has_truncation &&
	    to->order_epoch > image_partition(t, partition)->mirroring.order_epoch)
		emit_remote_truncation(r, t, partition, to->truncate_offset);
	weir__partition_change_record__init(m);
	m->topic_id = uuid_dup(r, t->id);
	m->partition = partition;
	m->has_leader = true;
	m->leader = image_partition(t, partition)->leader;
	m->has_min_leader_epoch = min_epoch > 0;
	m->min_leader_epoch = min_epoch;
	m->mirroring = to != NULL ? mirroring_dup(r, to) : NULL;
	m->reason = zdup(r, str_of(reason));
	emit(r, WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE)->partition_change = m;
	record_mirror_cut(r, image_partition(t, partition), to);
}

/* Epochs have 32 bits: near their end the jump takes half of what is left. */
int32_t jump_epoch(int32_t seen)
{
	return seen + i32_min(MIRROR_EPOCH_JUMP, (INT32_MAX - seen) / 2);
}

bool is_in_mirror(const struct image_topic *t, const char *mirror)
{
	return t->mirror != NULL && str_eq(t->mirror->mirror, str_of(mirror));
}

bool is_being_promoted(Weir__MirrorTopicState state)
{
	return state == MIRROR_STATE(DRAINING) || state == MIRROR_STATE(STOPPING);
}

/* ---- checks ---------------------------------------------------------------------------------- */

/* Once mirrors are in use, a voter that is down must not block a switch. */
const char *explain_old_node(struct ctl_result *r)
{
	const struct image *im = r->ctl->image;

	for (int32_t i = 0; i < im->n_brokers; i++)
		if (!im->brokers[i]->knows_mirrors)
			return zprintf(
				r,
				"broker %d is too old for mirrors: upgrade and start it first, "
				"or unregister it if it is gone",
				im->brokers[i]->id);
	return r->cmd->old_voter != NULL && !mirrors_are_in_use(im) ? r->cmd->old_voter : NULL;
}

bool require_new_nodes(struct ctl_result *r)
{
	const char *old = explain_old_node(r);

	if (old != NULL)
		refuse(r, KERR_UNSUPPORTED_VERSION, "%s", old);
	return old == NULL;
}

bool require_mirror_name(struct ctl_result *r, const char *name)
{
	if (topic_name_ok(str_of(name)) && strlen(name) <= MIRROR_NAME_MAX && name[0] != '-')
		return true;
	refuse(r, KERR_INVALID_REQUEST,
	       "a mirror's name has 1 to %d ASCII letters, digits, '.', '_' or '-', and does not "
	       "begin with '-'",
	       MIRROR_NAME_MAX);
	return false;
}

void refuse_unknown_mirror(struct ctl_result *r, const char *name)
{
	refuse(r, KERR_RESOURCE_NOT_FOUND, "there is no mirror '%s': see weir mirror list", name);
}

static bool is_printable(const char *text, size_t max)
{
	struct str s = str_of(text);

	for (size_t i = 0; i < s.n; i++)
		if (s.at[i] < ' ' || s.at[i] > '~')
			return false;
	return s.n <= max;
}

/* Without '@', which would be the end of a user and a password, as in a URL. */
static bool is_address(const char *text)
{
	const char *colon = strrchr(text, ':');
	int32_t port;

	return colon != NULL && colon > text && is_printable(text, ADDRESS_MAX) &&
	       strchr(text, ' ') == NULL && strchr(text, ',') == NULL &&
	       strchr(text, '/') == NULL && strchr(text, '@') == NULL &&
	       parse_i32(str_of(colon + 1), &port) == ERR_OK && port > 0 && port <= UINT16_MAX;
}

static bool are_options(struct ctl_result *r, ProtobufCBinaryData packed)
{
	ProtobufCAllocator in_arena = arena_pb(r->arena);

	return packed.len == 0 ||
	       weir__source_options__unpack(&in_arena, packed.len, packed.data) != NULL;
}

/* Returns what is wrong with the mirror, or NULL.  It repeats no value: each may be a secret that
 * was put in the wrong place. */
static const char *find_fault(struct ctl_result *r, const Weir__MirrorRecord *m)
{
	if (m->n_bootstrap == 0 || m->n_bootstrap > MIRROR_BOOTSTRAP_MAX)
		return zprintf(r, "it needs 1 to %d addresses of the source", MIRROR_BOOTSTRAP_MAX);
	for (size_t i = 0; i < m->n_bootstrap; i++)
		if (!is_address(m->bootstrap[i]))
			return zprintf(r, "address %zu of the source is not HOST:PORT", i + 1);
	if (!is_printable(m->source_cluster_id, NAME_MAX) || !is_printable(m->security, NAME_MAX))
		return "the source's cluster id or security protocol is too long or not printable";
	if (m->source_cluster_id != NULL &&
	    str_eq(str_of(m->source_cluster_id), r->ctl->options->cluster_id))
		return "the source has this cluster's id: give the address of another cluster";
	if (m->source_options.len > MIRROR_OPTIONS_MAX)
		return zprintf(r,
			       "the source's options have more than %d bytes: give only the CA "
			       "certificates that the source needs",
			       MIRROR_OPTIONS_MAX);
	if (mirror_lacks_options(m) && !m->is_paused && !m->is_ended)
		return "it has lost the source's options: give them again (--source-config)";
	if (!are_options(r, m->source_options))
		return "the source's options are malformed";
	if (str_of(m->topics).n > MIRROR_PATTERN_MAX || str_of(m->groups).n > MIRROR_PATTERN_MAX ||
	    str_of(m->excluded_topics).n > MIRROR_PATTERN_MAX)
		return zprintf(r, "a pattern has more than %d bytes", MIRROR_PATTERN_MAX);
	if (m->bytes_per_second < 0)
		return "the bandwidth limit is negative; 0 means no limit";
	if (m->replication_factor < 0 || m->replication_factor > IMAGE_REPLICAS_MAX)
		return zprintf(r, "the replication factor must be 1 to %d, or 0 for the default",
			       IMAGE_REPLICAS_MAX);
	return NULL;
}

/* ---- AlterMirror ----------------------------------------------------------------------------- */

static void take_pattern(char **to, char *from)
{
	if (from != NULL)
		*to = from[0] != '\0' ? from : NULL;
}

#define TAKE(field)                                                                                \
	do {                                                                                       \
		to->has_##field |= from->has_##field;                                              \
		to->field = from->has_##field ? from->field : to->field;                           \
	} while (0)

/* Takes the fields that an operator may set, where the request has them. */
static void take_fields(Weir__MirrorRecord *to, const Weir__MirrorRecord *from)
{
	if (from->n_bootstrap > 0) {
		to->bootstrap = from->bootstrap;
		to->n_bootstrap = from->n_bootstrap;
	}
	if (from->source_cluster_id != NULL)
		to->source_cluster_id = from->source_cluster_id;
	if (from->security != NULL)
		to->security = from->security;
	if (from->topics != NULL)
		to->n_deleted_topics = 0;
	take_pattern(&to->topics, from->topics);
	take_pattern(&to->excluded_topics, from->excluded_topics);
	take_pattern(&to->groups, from->groups);
	if (from->has_source_options) {
		to->has_source_options = from->source_options.len > 0;
		to->source_options = from->source_options;
	}
	TAKE(copies_acls);
	TAKE(copies_quotas);
	TAKE(follows_deletions);
	TAKE(bytes_per_second);
	TAKE(replication_factor);
	TAKE(is_paused);
	TAKE(is_ended);
}

static void write_mirror(struct ctl_result *r, Weir__MirrorRecord mirror,
			 const Weir__MirrorRecord *given)
{
	const char *fault;

	take_fields(&mirror, given);
	if ((fault = find_fault(r, &mirror)) != NULL)
		refuse(r, KERR_INVALID_REQUEST, "mirror '%s' is not valid: %s", given->name, fault);
	else
		(void)emit_mirror(r, &mirror);
}

static void create_mirror(struct ctl_result *r, const Weir__MirrorRecord *m)
{
	Weir__MirrorRecord empty = WEIR__MIRROR_RECORD__INIT;

	empty.name = m->name;
	if (mirror_find(r->ctl->image, str_of(m->name)) != NULL)
		refuse(r, KERR_DUPLICATE_RESOURCE,
		       "mirror '%s' already exists: choose another name, or delete it first",
		       m->name);
	else if (meta_rows_n(r->ctl->image->mirrors) >= MIRRORS_MAX)
		refuse(r, KERR_POLICY_VIOLATION,
		       "a cluster has at most %d mirrors: delete one first", MIRRORS_MAX);
	else if (require_new_nodes(r))
		write_mirror(r, empty, m);
}

/* Returns the first of the mirror's read-only topics, or NULL, and counts them. */
static const struct image_topic *find_read_only(const struct image *im, const char *mirror,
						int32_t *count)
{
	const struct image_topic *first = NULL;

	*count = 0;
	for (int32_t i = 0; i < im->n_topics; i++)
		if (is_in_mirror(image_topic_at(im, i), mirror) &&
		    mirror_topic_is_read_only(image_topic_at(im, i)) && (*count)++ == 0)
			first = image_topic_at(im, i);
	return first;
}

static bool has_new_address(const Weir__MirrorRecord *was, const Weir__MirrorRecord *m)
{
	for (size_t i = 0; i < size_min(m->n_bootstrap, MIRROR_BOOTSTRAP_MAX); i++) {
		bool is_known = false;

		for (size_t k = 0; k < was->n_bootstrap; k++)
			is_known |= strcmp(m->bootstrap[i], was->bootstrap[k]) == 0;
		if (!is_known)
			return true;
	}
	return false;
}

/* Stored credentials never go to a new address: that would be a way to read them. */
static void update_mirror(struct ctl_result *r, const Weir__MirrorRecord *was,
			  const Weir__MirrorRecord *m)
{
	bool is_other_cluster = m->source_cluster_id != NULL && was->source_cluster_id != NULL &&
				strcmp(m->source_cluster_id, was->source_cluster_id) != 0;
	int32_t n;

	if (is_other_cluster && find_read_only(r->ctl->image, m->name, &n) != NULL)
		refuse(r, KERR_INCONSISTENT_CLUSTER_ID,
		       "mirror '%s' has copies from cluster %s, and cannot continue them from "
		       "another cluster",
		       m->name, was->source_cluster_id);
	else if (was->source_options.len > 0 && !m->has_source_options && has_new_address(was, m))
		refuse(r, KERR_INVALID_REQUEST,
		       "the credentials of mirror '%s' are not sent to a new address: give the "
		       "source's options again (--source-config)",
		       m->name);
	else
		write_mirror(r, *was, m);
}

/* The topics that were switched stay, as ordinary topics. */
static void delete_mirror(struct ctl_result *r, const Weir__MirrorRecord *m)
{
	const struct image *im = r->ctl->image;
	Weir__MirrorRecord gone = WEIR__MIRROR_RECORD__INIT;
	int32_t n;
	const struct image_topic *t = find_read_only(im, m->name, &n);

	if (t != NULL) {
		refuse(r, KERR_POLICY_VIOLATION,
		       "mirror '%s' still has %d read-only topic(s), such as '%s'. To keep them, "
		       "make them writable with `weir mirror promote %s`, or with `weir mirror "
		       "failover %s` if their source is gone. To drop them, run `weir mirror pause "
		       "%s` and delete the topics",
		       m->name, n, t->name.at, m->name, m->name, m->name);
		return;
	}
	for (int32_t i = 0; i < im->n_topics; i++)
		if (is_in_mirror(t = image_topic_at(im, i), m->name)) {
			Weir__MirrorTopicRecord *left = emit_mirror_state(r, t, t->mirror->state);

			left->has_removed = left->removed = true;
		}
	gone.name = m->name;
	gone.has_removed = gone.removed = true;
	(void)emit_mirror(r, &gone);
}

void decide_alter_mirror(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterMirror *m = cmd->alter_mirror;
	const Weir__MirrorRecord *was = mirror_find(r->ctl->image, str_of(m->mirror->name));

	if (!require_mirror_name(r, m->mirror->name))
		return;
	if (m->action == WEIR__ALTER_MIRROR__ACTION__CREATE)
		create_mirror(r, m->mirror);
	else if (was == NULL)
		refuse_unknown_mirror(r, m->mirror->name);
	else if (m->action == WEIR__ALTER_MIRROR__ACTION__UPDATE)
		update_mirror(r, was, m->mirror);
	else if (m->action == WEIR__ALTER_MIRROR__ACTION__DELETE)
		delete_mirror(r, m->mirror);
	else
		refuse(r, KERR_UNSUPPORTED_VERSION, "this controller does not know the action");
	if (r->status.code == KERR_NONE)
		begin_mirror_results(r, 0);
	if (m->validate_only)
		r->n_records = 0;
}

/* ---- what clients may do with a mirror's topics ---------------------------------------------- */

static Weir__MirrorRecord *find_changed_mirror(struct ctl_result *r, struct mirror_deletions *d,
					       const Weir__MirrorRecord *was)
{
	Weir__MirrorRecord *m;

	for (int32_t i = 0; i < d->n; i++)
		if (strcmp(d->v[i]->name, was->name) == 0)
			return d->v[i];
	ASSERT(d->n < MIRRORS_MAX);
	m = d->v[d->n++] = copy_mirror(r, was);
	m->deleted_topics = arena_must(
		r->arena, size_max(was->n_deleted_topics, MIRROR_DELETED_MAX) * sizeof(char *));
	for (size_t i = 0; i < was->n_deleted_topics; i++)
		m->deleted_topics[i] = zdup(r, str_of(was->deleted_topics[i]));
	return m;
}

/* The source may still have the topic, and the manager would bring it back as a read-only copy.
 * Only a detached copy makes way for the source's new topic of that name. */
struct kerr_why admit_mirror_deletion(struct ctl_result *r, struct mirror_deletions *d,
				      const struct image_topic *t)
{
	const Weir__MirrorRecord *was;
	Weir__MirrorRecord *m;
	char why[MIRROR_REFUSAL_BYTES];
	size_t at;

	if (t->mirror == NULL)
		return fine;
	was = mirror_find(r->ctl->image, t->mirror->mirror);
	if (!mirror_allows_deletion(r->ctl->image, t, why, sizeof(why)))
		return because(r, KERR_POLICY_VIOLATION, "%s", why);
	if (was == NULL || t->mirror->state == MIRROR_STATE(DETACHED) ||
	    mirror_has_deleted(was, t->name))
		return fine;
	m = find_changed_mirror(r, d, was);
	if (m->n_deleted_topics >= MIRROR_DELETED_MAX)
		return m->is_ended || m->is_paused
			       ? fine
			       : because(r, KERR_POLICY_VIOLATION,
					 "Mirror '%s' would copy topic '%s' again: it remembers "
					 "only %d deleted topics. Pause the mirror first, and "
					 "narrow its pattern before you resume it.",
					 m->name, t->name.at, MIRROR_DELETED_MAX);
	for (at = m->n_deleted_topics++;
	     at > 0 && str_cmp(str_of(m->deleted_topics[at - 1]), t->name) > 0; at--)
		m->deleted_topics[at] = m->deleted_topics[at - 1];
	m->deleted_topics[at] = zdup(r, t->name);
	return fine;
}

void emit_mirror_deletions(struct ctl_result *r, const struct mirror_deletions *d)
{
	for (int32_t i = 0; i < d->n; i++)
		emit(r, WEIR__METADATA_RECORD__BODY_MIRROR)->mirror = d->v[i];
}

struct kerr_why check_mirror_growth(struct ctl_result *r, struct str topic)
{
	const struct image_topic *t = image_topic_named(r->ctl->image, topic);

	if (t == NULL || !mirror_topic_is_read_only(t))
		return fine;
	return because(r, KERR_POLICY_VIOLATION,
		       "Topic '%s' is read-only in mirror '%s': add the partitions at the source, "
		       "and the copy follows.",
		       t->name.at, t->mirror->mirror.at);
}

/* A detached copy follows nothing, and may need a longer retention. */
struct kerr_why check_mirror_config(struct ctl_result *r, const struct image_topic *t,
				    struct str name)
{
	if (!mirror_topic_is_read_only(t) || t->mirror->state == MIRROR_STATE(DETACHED) ||
	    !mirror_copies_config(name))
		return fine;
	if (str_eq(name, STR(MIRROR_DELETE_DELAY)))
		return because(r, KERR_POLICY_VIOLATION,
			       "Topic '%s' is read-only in mirror '%s': set " MIRROR_DELETE_DELAY
			       " after the switch.",
			       t->name.at, t->mirror->mirror.at);
	return because(r, KERR_POLICY_VIOLATION,
		       "Topic '%s' is read-only in mirror '%s': change %.*s at the source, and the "
		       "copy follows.",
		       t->name.at, t->mirror->mirror.at, (int)name.n, name.at);
}
