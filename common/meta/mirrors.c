/* mirrors.c - see mirrors.h.  A row is its record, followed by the lists and the texts. */
#include "common/meta/mirrors.h"

#include "common/base/text.h"
#include "common/meta/config/topic_conf.h"
#include "common/meta/topic_names.h"

struct mirror_row {
	struct meta_row row;
	Weir__MirrorRecord record;
	char *lists[];
};

/* ---- rows ------------------------------------------------------------------------------------ */

static char *copy_text(char **at, const char *text)
{
	size_t n = text != NULL ? strlen(text) + 1 : 0;
	char *copy = text != NULL ? memcpy(*at, text, n) : NULL;

	*at += n;
	return copy;
}

static char **copy_list(char **to, char **at, char *const *from, size_t n)
{
	for (size_t i = 0; i < n; i++)
		to[i] = copy_text(at, from[i]);
	return to;
}

/* A packed text takes at least two bytes more than its length, so its NUL fits too. */
static struct meta_row *copy_mirror(const Weir__MirrorRecord *r)
{
	size_t n_texts = r->n_bootstrap + r->n_deleted_topics;
	struct mirror_row *row = meta_row_new(sizeof(*row) + n_texts * sizeof(char *) +
					      weir__mirror_record__get_packed_size(r));
	Weir__MirrorRecord *m = &row->record;
	char *at = (char *)(row->lists + n_texts);

	*m = *r;
	m->base = (ProtobufCMessage){ .descriptor = r->base.descriptor };
	m->name = copy_text(&at, r->name);
	m->source_cluster_id = copy_text(&at, r->source_cluster_id);
	m->security = copy_text(&at, r->security);
	m->topics = copy_text(&at, r->topics);
	m->excluded_topics = copy_text(&at, r->excluded_topics);
	m->groups = copy_text(&at, r->groups);
	m->bootstrap = copy_list(row->lists, &at, r->bootstrap, r->n_bootstrap);
	m->deleted_topics =
		copy_list(row->lists + r->n_bootstrap, &at, r->deleted_topics, r->n_deleted_topics);
	m->source_options = (ProtobufCBinaryData){ 0 };
	if (r->has_source_options && r->source_options.len > 0) {
		m->source_options.len = r->source_options.len;
		m->source_options.data = memcpy(at, r->source_options.data, r->source_options.len);
	}
	return &row->row;
}

static const Weir__MirrorRecord *record_at(const struct meta_rows *t, int32_t i)
{
	return &((const struct mirror_row *)meta_rows_at(t, i))->record;
}

/* Finds where it is, or where it would be inserted; true: it is there. */
static bool find_row(const struct meta_rows *t, struct str name, int32_t *at)
{
	for (*at = 0; *at < meta_rows_n(t); ++*at) {
		int order = str_cmp(str_of(record_at(t, *at)->name), name);

		if (order >= 0)
			return order == 0;
	}
	return false;
}

const Weir__MirrorRecord *mirror_at(const struct image *im, int32_t i)
{
	return record_at(im->mirrors, i);
}

const Weir__MirrorRecord *mirror_find(const struct image *im, struct str name)
{
	int32_t at;

	return find_row(im->mirrors, name, &at) ? mirror_at(im, at) : NULL;
}

enum err mirrors_apply(struct meta_rows **t, const Weir__MirrorRecord *r)
{
	struct meta_row *row = r->removed ? NULL : copy_mirror(r);
	int32_t at;
	bool had = find_row(*t, str_of(r->name), &at);

	if (had)
		meta_rows_remove(t, at);
	if (row != NULL)
		meta_rows_insert(t, at, row);
	return had || row != NULL ? ERR_OK : ERR_NOT_FOUND;
}

/* A former copy keeps leader epochs and producer state that an older node gets wrong. */
bool mirrors_are_in_use(const struct image *im)
{
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		if (t->mirror != NULL ||
		    (t->n_partitions > 0 && image_partition(t, 0)->mirroring.was_copy))
			return true;
	}
	return meta_rows_n(im->mirrors) > 0;
}

/* ---- rules that brokers and controllers share ------------------------------------------------ */

/* FNV-1a and a finalizer.  Nodes of different versions must agree, so this never changes. */
static uint64_t rank_broker(struct str mirror, int32_t broker)
{
	uint64_t h = UINT64_C(14695981039346656037);

	for (size_t i = 0; i < mirror.n; i++)
		h = (h ^ (uint8_t)mirror.at[i]) * UINT64_C(1099511628211);
	h = (h ^ (uint32_t)broker) * UINT64_C(0x9e3779b97f4a7c15);
	h = (h ^ h >> 32) * UINT64_C(0x9e3779b97f4a7c15);
	return h ^ h >> 29;
}

/* Rendezvous hashing: a broker that comes or goes moves only its own mirrors. */
int32_t mirror_find_manager(const struct image *im, struct str name)
{
	int32_t best = -1;

	for (int32_t i = 0; i < im->n_brokers; i++) {
		int32_t id = im->brokers[i]->id;

		if (image_broker_active(im, id) &&
		    (best < 0 || rank_broker(name, id) > rank_broker(name, best)))
			best = id;
	}
	return best;
}

bool mirror_lacks_options(const Weir__MirrorRecord *m)
{
	return m->has_source_options && m->source_options.len == 0;
}

bool mirror_has_deleted(const Weir__MirrorRecord *m, struct str topic)
{
	size_t lo = 0, hi = m->n_deleted_topics;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;
		int order = str_cmp(str_of(m->deleted_topics[mid]), topic);

		if (order == 0)
			return true;
		if (order < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return false;
}

bool mirror_skips_topic(struct str topic)
{
	return topic_name_internal(topic) || str_eq(topic, STR("__cluster_metadata")) ||
	       str_eq(topic, STR("__remote_log_metadata"));
}

bool mirror_copies_config(struct str name)
{
	const struct conf_row *row = topic_conf_row(name);

	if (row == NULL || topic_conf_is_extension(row))
		return false;
	/* Each cluster has its own object store, or none. */
	if (str_has_prefix(name, STR("remote.")) || str_has_prefix(name, STR("local.retention.")))
		return false;
	return !str_has_prefix(name, STR("internal.")) &&
	       !str_has_suffix(name, STR(".throttled.replicas")) &&
	       !str_eq(name, STR("min.insync.replicas")) && !str_eq(name, STR("preallocate")) &&
	       !str_eq(name, STR("unclean.leader.election.enable"));
}

/* By default a dot matches neither a line feed nor invalid UTF-8. */
struct topic_pattern *mirror_compile_groups(struct str text, char *why, size_t cap)
{
	char flagged[MIRROR_PATTERN_MAX] = "(?s)";
	size_t n = strlen(flagged);

	if (str_eq(text, STR(".*")))
		return topic_pattern_new(STR("\\C*"), why, cap);
	if (text.n == 0 || n + text.n > sizeof(flagged))
		return topic_pattern_new(text, why, cap);
	memcpy(flagged + n, text.at, text.n);
	return topic_pattern_new((struct str){ flagged, n + text.n }, why, cap);
}

/* ---- states ---------------------------------------------------------------------------------- */

bool mirror_topic_is_read_only(const struct image_topic *t)
{
	return t->mirror != NULL && t->mirror->state != WEIR__MIRROR_TOPIC_STATE__MIRROR_PROMOTED &&
	       t->mirror->state != WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILED_OVER;
}

bool mirror_topic_is_promoted(const struct image_topic *t)
{
	return t->mirror != NULL && t->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_PROMOTED;
}

const char *mirror_state_name(Weir__MirrorTopicState state)
{
	static const char *const names[] = {
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_ACTIVE] = "active",
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_PAUSED] = "paused",
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_DRAINING] = "draining",
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_STOPPING] = "stopping",
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_PROMOTED] = "promoted",
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER] = "failing-over",
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILED_OVER] = "failed-over",
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED] = "detached",
		[WEIR__MIRROR_TOPIC_STATE__MIRROR_SEALED] = "sealed",
	};

	return (size_t)state < ARRAY_LEN(names) && names[state] != NULL ? names[state] : "unknown";
}

bool mirror_allows_deletion(const struct image *im, const struct image_topic *t, char *why,
			    size_t cap)
{
	const Weir__MirrorRecord *m;
	struct text text;

	if (t->mirror == NULL)
		return true;
	m = mirror_find(im, t->mirror->mirror);
	text_init(&text, why, cap);
	text_printf(&text,
		    "Topic '%s' is %s in mirror '%s'. To delete it, pause it first: weir mirror "
		    "pause %s",
		    t->name.at, mirror_state_name(t->mirror->state), t->mirror->mirror.at,
		    t->mirror->mirror.at);
	switch ((int)t->mirror->state) {
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_ACTIVE:
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_SEALED: return m == NULL || m->is_paused;
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_DRAINING:
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_STOPPING:
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER: return false;
	default: return true;
	}
}

void mirror_explain_read_only(const struct image_topic *t, char *out, size_t cap)
{
	const char *mirror = t->mirror->mirror.at;
	struct text text;

	text_init(&text, out, cap);
	text_printf(&text, "The topic is read-only: ");
	switch ((int)t->mirror->state) {
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_SEALED:
		text_printf(&text,
			    "mirror '%s' is being reversed, and the other cluster takes over. "
			    "Write there.",
			    mirror);
		break;
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED:
		text_printf(&text,
			    "it is a copy in mirror '%s' of a topic that the source no longer has. "
			    "To make it writable: weir mirror failover %s",
			    mirror, mirror);
		break;
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_ACTIVE:
	case WEIR__MIRROR_TOPIC_STATE__MIRROR_PAUSED:
		text_printf(&text,
			    "it is a copy in mirror '%s'. Write to the source cluster, or switch "
			    "over: weir mirror promote %s",
			    mirror, mirror);
		break;
	default:
		text_printf(&text,
			    "it is a copy in mirror '%s', and its switch is not over yet: weir "
			    "mirror describe %s",
			    mirror, mirror);
	}
}

/* A failover can come before the copy has reached the source's start. */
int64_t mirroring_get_vacated_end(const struct image_mirroring *m)
{
	return m->is_copy ? m->source_start : i64_min(m->source_start, m->copied_end);
}

int64_t mirror_lower_position(const struct image_partition *p, int32_t epoch, int64_t offset)
{
	int64_t lowered = log_cuts_lower(&p->cuts, epoch, offset);

	if (lowered < p->mirroring.truncate_offset)
		return lowered;
	return i64_max(lowered, i64_min(offset, mirroring_get_vacated_end(&p->mirroring)));
}
