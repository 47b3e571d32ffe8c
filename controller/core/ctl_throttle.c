/* ctl_throttle.c - the throttles of moves (KIP-73), which end with them.
 *
 * What throttles replication are configs: a rate for each broker, and for each topic the replicas
 * that it holds for.  Those that a reassignment asks for are written in its own batch, so that no
 * move begins without them, and marked with what comes back afterwards.  A topic's lists go with
 * its last move, the rates with the last list.  Nobody who asked needs to be there any more; what
 * an operator sets has no mark and stays. */
#include "common/base/map.h"
#include "common/base/text.h"
#include "controller/core/decide.h"

#include <inttypes.h>

#define PAIR_BYTES 24 /* "12345:1234567890," */

enum side { LEADER, FOLLOWER, SIDES };
static const char *const rates[SIDES] = { "leader.replication.throttled.rate",
					  "follower.replication.throttled.rate" };
static const char *const lists[SIDES] = { "leader.replication.throttled.replicas",
					  "follower.replication.throttled.replicas" };

struct owner { /* of configs: a topic or a broker */
	int32_t type;
	const char *name;
	const struct image_config *v;
	int32_t n;
};

static const struct image_config *find(const struct owner *o, const char *name)
{
	for (int32_t i = 0; i < o->n; i++)
		if (str_eq(o->v[i].name, str_of(name)))
			return &o->v[i];
	return NULL;
}

static struct owner owner_topic(const struct image_topic *t)
{
	return (struct owner){ IMAGE_TOPIC, t->name.at, t->configs, t->n_configs };
}

static struct owner owner_broker(struct ctl_result *r, const struct image_broker *b)
{
	return (struct owner){ IMAGE_BROKER, zprintf(r, "%d", b->id), b->configs, b->n_configs };
}

static Weir__ConfigRecord *write(struct ctl_result *r, const struct owner *o, const char *name,
				 struct str value)
{
	Weir__ConfigRecord *c = emit_config(r);

	c->resource_type = o->type;
	c->resource = zdup(r, str_of(o->name));
	c->name = zdup(r, str_of(name));
	c->value = str_null(value) ? NULL : zdup(r, value);
	return c;
}

/* ---- the beginning --------------------------------------------------------------------------- */

/* What comes back is what there was before the first of several moves. */
static void set(struct ctl_result *r, const struct owner *o, const char *name, struct str value)
{
	const struct image_config *was = find(o, name);
	struct str after = was == NULL                  ? STR("")
			   : str_null(was->after_moves) ? was->value
							: was->after_moves;

	write(r, o, name, value)->after_moves = zdup(r, after);
}

/* "0:1,0:2": whoever may be read from, for any of the old replicas may come to lead; or who reads.
 * Too long a list becomes all replicas; those in sync are never throttled. */
static struct str list_of(struct ctl_result *r, const struct image_topic *t, enum side side)
{
	size_t cap = 1;
	struct text out;

	for (int32_t i = 0; i < t->n_partitions; i++)
		if (image_is_moving(image_partition(t, i)))
			cap += (size_t)image_partition(t, i)->replicas.n * PAIR_BYTES;
	text_init(&out, arena_must(r->arena, cap), cap);
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const struct image_partition *p = image_partition(t, i);
		struct image_ids old = image_ids_without(&p->replicas, &p->adding);
		const struct image_ids *ids = side == LEADER ? &old : &p->adding;

		for (int32_t k = 0; image_is_moving(p) && k < ids->n; k++)
			text_printf(&out, "%s%d:%d", out.n > 0 ? "," : "", i, ids->v[k]);
	}
	return out.n > TEXT_MAX ? STR("*") : (struct str){ out.at, out.n };
}

static bool is_any_moving(const struct image_topic *t)
{
	for (int32_t i = 0; i < t->n_partitions; i++)
		if (image_is_moving(image_partition(t, i)))
			return true;
	return false;
}

void begin_throttles(struct ctl_result *r, const Weir__ReassignPartitions *m)
{
	const struct image *im = view(r); /* not asked again below: its rows stay */
	struct str rate = str_of(zprintf(r, "%" PRId64, m->throttle));
	struct strmap seen;
	bool any = false;

	strmap_init(&seen, r->cmd->seed);
	for (size_t i = 0; i < m->n_partitions; i++) {
		const struct image_topic *t =
			image_topic_named(im, str_of(m->partitions[i]->topic));

		if (t == NULL || strmap_find(&seen, t->name))
			continue;
		strmap_put(&seen, t->name, &seen);
		if (!is_any_moving(t))
			continue;
		any = true;
		for (enum side side = 0; side < SIDES; side++) {
			struct owner o = owner_topic(t);

			set(r, &o, lists[side], list_of(r, t, side));
		}
	}
	strmap_fini(&seen);
	for (int32_t i = 0; any && i < im->n_brokers; i++)
		for (enum side side = 0; side < SIDES; side++) {
			struct owner o = owner_broker(r, im->brokers[i]);

			set(r, &o, rates[side], rate);
		}
}

/* ---- the end --------------------------------------------------------------------------------- */

/* Only a decision that takes replicas out of their move, or a topic away, can be the end of one. */
static bool may_end_a_move(const struct ctl_result *r)
{
	for (int32_t i = 0; i < r->n_records; i++) {
		const Weir__MetadataRecord *m = r->records[i];

		if (m->body_case == WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE ||
		    (m->body_case == WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE &&
		     (m->partition_change->adding != NULL ||
		      m->partition_change->removing != NULL)))
			return true;
	}
	return false;
}

static bool is_throttled(const struct owner *o, const char *const names[SIDES])
{
	for (enum side side = 0; side < SIDES; side++) {
		const struct image_config *c = find(o, names[side]);

		if (c != NULL && !str_null(c->after_moves))
			return true;
	}
	return false;
}

static void take_back(struct ctl_result *r, const struct owner *o, const char *const names[SIDES])
{
	for (enum side side = 0; side < SIDES; side++) {
		const struct image_config *c = find(o, names[side]);

		if (c != NULL && !str_null(c->after_moves))
			(void)write(r, o, names[side],
				    c->after_moves.n > 0 ? c->after_moves
							 : (struct str){ NULL, 0 });
	}
}

/* An operator who sets the rates during a move takes them over, but not the topics' lists. */
static bool has_throttles(struct ctl_result *r)
{
	const struct image *im = r->ctl->image;
	struct owner o;

	for (int32_t i = 0; i < im->n_brokers; i++) {
		o = owner_broker(r, im->brokers[i]);
		if (is_throttled(&o, rates))
			return true;
	}
	for (int32_t i = 0; i < r->n_records; i++) {
		const Weir__MetadataRecord *m = r->records[i];
		const struct image_topic *t =
			m->body_case == WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE
				? find_topic_by_id(im, &m->partition_change->topic_id)
				: NULL;

		if (t == NULL)
			continue;
		o = owner_topic(t);
		if (is_throttled(&o, lists))
			return true;
	}
	return false;
}

void end_throttles(struct ctl_result *r)
{
	bool is_needed = false;
	const struct image *im;

	if (!may_end_a_move(r) || !has_throttles(r))
		return;
	im = view(r); /* not asked again below: its rows stay */
	for (int32_t i = 0; i < im->n_topics; i++) {
		struct owner o = owner_topic(image_topic_at(im, i));

		if (!is_throttled(&o, lists))
			continue;
		if (is_any_moving(image_topic_at(im, i)))
			is_needed = true;
		else
			take_back(r, &o, lists);
	}
	for (int32_t i = 0; i < im->n_brokers && !is_needed; i++) {
		struct owner o = owner_broker(r, im->brokers[i]);

		take_back(r, &o, rates);
	}
}
