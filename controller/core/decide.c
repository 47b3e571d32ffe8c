/* decide.c - see decide.h. */
#include "controller/core/decide.h"

#include "common/base/map.h"

#include <stdarg.h>
#include <stdio.h>

#define RECORD_OVERHEAD 64 /* a record's header in the log, and its timestamp */
#define BATCH_BYTES_MAX (2 * CTL_WHOLE_BYTES_MAX - (64 << 10)) /* a frame, less its envelope */

void report_progress(const struct ctl_result *r)
{
	if (r->on_progress != NULL)
		r->on_progress(r->arg);
}

/* ---- records --------------------------------------------------------------------------------- */

/* Cloned at the first need and caught up lazily: most commands have one part and never
 * pay for it. */
const struct image *view(struct ctl_result *r)
{
	report_progress(r);
	if (r->n_applied == r->n_records)
		return r->scratch != NULL ? r->scratch : r->ctl->image;
	if (r->scratch == NULL)
		r->scratch = image_clone(r->ctl->image);
	for (; r->n_applied < r->n_records; r->n_applied++) {
		enum err e = image_apply(r->scratch, r->records[r->n_applied]);

		ASSERT(e == ERR_OK);
		r->scratch->offset++;
		report_progress(r);
	}
	return r->scratch;
}

Weir__MetadataRecord *emit(struct ctl_result *r, Weir__MetadataRecord__BodyCase kind)
{
	Weir__MetadataRecord *m = arena_must(r->arena, sizeof(*m));

	report_progress(r);
	if (r->n_records == r->cap) {
		int32_t cap = r->cap == 0 ? 16 : r->cap * 2;
		Weir__MetadataRecord **v = arena_must(r->arena, (size_t)cap * sizeof(*v));

		if (r->n_records > 0)
			memcpy(v, r->records, (size_t)r->n_records * sizeof(*v));
		r->records = v;
		r->cap = cap;
	}
	*m = (Weir__MetadataRecord)WEIR__METADATA_RECORD__INIT;
	m->body_case = kind;
	r->records[r->n_records++] = m;
	return m;
}

Weir__BrokerRecord *emit_broker(struct ctl_result *r)
{
	Weir__BrokerRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__BrokerRecord)WEIR__BROKER_RECORD__INIT;
	emit(r, WEIR__METADATA_RECORD__BODY_BROKER)->broker = m;
	return m;
}

Weir__BrokerChangeRecord *emit_broker_change(struct ctl_result *r, const struct image_broker *b,
					     const char *reason)
{
	Weir__BrokerChangeRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__BrokerChangeRecord)WEIR__BROKER_CHANGE_RECORD__INIT;
	m->id = b->id;
	m->epoch = b->epoch;
	m->reason = reason != NULL ? zdup(r, str_of(reason)) : NULL;
	emit(r, WEIR__METADATA_RECORD__BODY_BROKER_CHANGE)->broker_change = m;
	return m;
}

Weir__TopicRecord *emit_topic(struct ctl_result *r)
{
	Weir__TopicRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__TopicRecord)WEIR__TOPIC_RECORD__INIT;
	emit(r, WEIR__METADATA_RECORD__BODY_TOPIC)->topic = m;
	return m;
}

Weir__PartitionRecord *emit_partition(struct ctl_result *r)
{
	Weir__PartitionRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__PartitionRecord)WEIR__PARTITION_RECORD__INIT;
	emit(r, WEIR__METADATA_RECORD__BODY_PARTITION)->partition = m;
	return m;
}

Weir__ConfigRecord *emit_config(struct ctl_result *r)
{
	Weir__ConfigRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__ConfigRecord)WEIR__CONFIG_RECORD__INIT;
	emit(r, WEIR__METADATA_RECORD__BODY_CONFIG)->config = m;
	return m;
}

/* NULL: it is as it was. */
static Weir__BrokerIds *broker_ids(struct ctl_result *r, const struct elected *x,
				   enum elected_part part, const struct image_ids *ids)
{
	Weir__BrokerIds *m;

	if (!(x->changed & part))
		return NULL;
	m = arena_must(r->arena, sizeof(*m));
	*m = (Weir__BrokerIds)WEIR__BROKER_IDS__INIT;
	m->id = ids_dup(r, ids, &m->n_id);
	return m;
}

/* Only what changed goes into the record; the reason is for the people who read the log dump. */
void emit_elected(struct ctl_result *r, const struct election *e, const struct elected *x,
		  const char *reason)
{
	Weir__PartitionChangeRecord *m;

	if (x->changed == 0)
		return;
	m = arena_must(r->arena, sizeof(*m));
	*m = (Weir__PartitionChangeRecord)WEIR__PARTITION_CHANGE_RECORD__INIT;
	m->topic_id = uuid_dup(r, e->topic->id);
	m->partition = e->partition;
	m->isr = broker_ids(r, x, ELECTED_ISR, &x->to.isr);
	m->elr = broker_ids(r, x, ELECTED_ELR, &x->to.elr);
	m->last_known_elr = broker_ids(r, x, ELECTED_LAST_KNOWN, &x->to.last_known_elr);
	m->replicas = broker_ids(r, x, ELECTED_REPLICAS, &x->to.replicas);
	m->adding = broker_ids(r, x, ELECTED_ADDING, &x->to.adding);
	m->offline = broker_ids(r, x, ELECTED_OFFLINE, &x->to.offline);
	m->removing = broker_ids(r, x, ELECTED_REMOVING, &x->to.removing);
	m->has_leader = (x->changed & ELECTED_LEADER) != 0;
	m->leader = x->to.leader;
	m->has_recovery = (x->changed & ELECTED_RECOVERY) != 0;
	m->recovery = x->to.is_recovering ? WEIR__RECOVERY_STATE__RECOVERING
					  : WEIR__RECOVERY_STATE__RECOVERED;
	m->has_basis = x->basis != BASIS_CLEAN;
	m->basis = (Weir__LeaderBasis)x->basis;
	m->reason = x->is_unclean ? zprintf(r, "unclean election%s: %s",
					    x->is_last_known ? " of the last leader" : "", reason)
				  : zdup(r, str_of(reason));
	emit(r, WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE)->partition_change = m;
	r->n_unclean += x->is_unclean;
}

/* ---- memory and answers ---------------------------------------------------------------------- */

char *zdup(struct ctl_result *r, struct str s)
{
	return (char *)(uintptr_t)arena_str(r->arena, s).at;
}

char *zprintf(struct ctl_result *r, const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	return zdup(r, str_of(text));
}

ProtobufCBinaryData bytes_dup(struct ctl_result *r, ProtobufCBinaryData b)
{
	uint8_t *at = arena_must(r->arena, b.len + 1);

	if (b.len > 0)
		memcpy(at, b.data, b.len);
	return (ProtobufCBinaryData){ b.len, at };
}

ProtobufCBinaryData uuid_dup(struct ctl_result *r, struct uuid u)
{
	return bytes_dup(r, uuid_bytes(&u));
}

int32_t *ids_dup(struct ctl_result *r, const struct image_ids *ids, size_t *n)
{
	int32_t *v = arena_must(r->arena, sizeof(ids->v));

	memcpy(v, ids->v, sizeof(ids->v));
	*n = (size_t)ids->n;
	return v;
}

void refuse(struct ctl_result *r, enum kerr code, const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	ASSERT(code != KERR_NONE && r->n_records == 0);
	r->status.code = (int32_t)code;
	r->status.message = zdup(r, str_of(text));
}

bool refuse_too_many(struct ctl_result *r, size_t n, size_t max, const char *things)
{
	if (n > max)
		refuse(r, KERR_POLICY_VIOLATION,
		       "%zu %s in one request are too many: the limit is %zu", n, things, max);
	return n > max;
}

bool ctl_names_requester(const Weir__MetadataRecord *m)
{
	switch ((int)m->body_case) {
	case WEIR__METADATA_RECORD__BODY_TOPIC:
	case WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE:
	case WEIR__METADATA_RECORD__BODY_CONFIG:
	case WEIR__METADATA_RECORD__BODY_FEATURE:
	case WEIR__METADATA_RECORD__BODY_ACL:
	case WEIR__METADATA_RECORD__BODY_USER:
	case WEIR__METADATA_RECORD__BODY_BROKER_CHANGE:
	case WEIR__METADATA_RECORD__BODY_BROKER_REMOVE:
	case WEIR__METADATA_RECORD__BODY_QUOTA:
	case WEIR__METADATA_RECORD__BODY_BALANCER:
	case WEIR__METADATA_RECORD__BODY_MIRROR:
	case WEIR__METADATA_RECORD__BODY_MIRROR_TOPIC:
	case WEIR__METADATA_RECORD__BODY_HOST:
	case WEIR__METADATA_RECORD__BODY_JOIN_TOKEN:
	case WEIR__METADATA_RECORD__BODY_REMOTE_LOG:
	case WEIR__METADATA_RECORD__BODY_DELEGATION: return true;
	default: return false;
	}
}

bool refuse_too_large(struct ctl_result *r)
{
	for (; r->n_measured < r->n_records; r->n_measured++) {
		size_t n = weir__metadata_record__get_packed_size(r->records[r->n_measured]);

		r->bytes += RECORD_OVERHEAD + (int64_t)n;
		r->n_attributed += ctl_names_requester(r->records[r->n_measured]);
	}
	if (r->bytes <= CTL_WHOLE_BYTES_MAX &&
	    r->bytes + (int64_t)r->n_attributed * r->requester_bytes <= BATCH_BYTES_MAX)
		return false;
	r->n_records = r->n_unclean = 0;
	r->reply.body_case = WEIR__RESPONSE__BODY__NOT_SET;
	refuse(r, KERR_POLICY_VIOLATION,
	       "this request would write more than %d bytes of metadata at once; %s",
	       CTL_WHOLE_BYTES_MAX,
	       r->size_remedy ? r->size_remedy : "split it into smaller requests");
	return true;
}

const bool *find_duplicates(struct ctl_result *r, const struct str *keys, size_t n)
{
	bool *is_duplicate = arena_must(r->arena, n * sizeof(*is_duplicate));
	struct strmap seen;

	strmap_init(&seen, r->cmd->seed);
	for (size_t i = 0; i < n; i++) {
		bool *first = strmap_find(&seen, keys[i]);

		if (first != NULL)
			*first = is_duplicate[i] = true;
		else
			strmap_put(&seen, keys[i], &is_duplicate[i]);
	}
	strmap_fini(&seen);
	return is_duplicate;
}

struct kerr_why because(struct ctl_result *r, enum kerr code, const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	report_progress(r);
	return (struct kerr_why){ code, zdup(r, str_of(text)) };
}

/* A broker speaks with the epoch of its registration: one that was registered again since, or taken
 * over by another process, must not change anything with its old knowledge. */
const struct image_broker *sender(struct ctl_result *r, int32_t id, int64_t epoch)
{
	const struct image_broker *b = image_broker(r->ctl->image, id);

	if (b == NULL) {
		refuse(r, KERR_BROKER_ID_NOT_REGISTERED,
		       "broker %d is not registered; register first", id);
		return NULL;
	}
	if (b->epoch != epoch) {
		refuse(r, KERR_STALE_BROKER_EPOCH,
		       "broker %d has epoch %lld, the request came with %lld", id,
		       (long long)b->epoch, (long long)epoch);
		return NULL;
	}
	return b;
}
