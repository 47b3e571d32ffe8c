/* offsets_rekey.c - offsets leave wrong keys first and return in a later round, so a returning
 * offset never overwrites one of another topic that has no hidden copy. */
#include "broker/core/group/offsets_rekey.h"

#include "common/base/text.h"

#define HIDDEN "deleted:"
#define KEY_BYTES 264 /* the prefix and the longest topic name */

struct walk {
	const struct offsets *offsets;
	const struct offsets_rekey *how;
	struct offsets_round round;
};

const struct offset_entry *offsets_of_topic(const struct offsets *o, const struct image_topic *t,
					    int32_t partition)
{
	const struct offset_entry *e = t ? offsets_find(o, t->name, partition) : NULL;

	return e && uuid_eq(e->topic_id, t->id) ? e : NULL;
}

bool offsets_have_topic(const struct offsets *o, const struct image *image)
{
	STRMAP_FOR (slot, &o->topics)
		OFFSETS_FOR (e, slot->value)
			if (image_topic_by_id(image, e->topic_id))
				return true;
	return false;
}

bool offsets_key_is_hidden(struct str key)
{
	return key.n >= strlen(HIDDEN) && memcmp(key.at, HIDDEN, strlen(HIDDEN)) == 0;
}

/* An offset without an id never returns; it keeps its name for readers of the log. */
static struct str make_hidden_key(struct str name, struct uuid id, char out[KEY_BYTES])
{
	char id_text[UUID_TEXT];
	struct text t;

	if (!uuid_is_zero(id)) {
		uuid_text(id, id_text);
		name = str_of(id_text);
	}
	text_init(&t, out, KEY_BYTES);
	text_printf(&t, HIDDEN "%.*s", (int)name.n, name.at);
	return (struct str){ t.at, t.n };
}

static void add_record(struct walk *w, struct str key, int32_t partition,
		       const struct offset_entry *e)
{
	w->round.n_records++;
	w->round.text_bytes += key.n + (e ? e->metadata.n : 0);
	if (w->how->write)
		w->how->write(w->how->arg, key, partition, e);
}

static bool is_full(const struct walk *w)
{
	return w->round.n_records >= w->how->records_max;
}

/* The retention of a hidden offset counts from now: a quiet topic's last commit may be old. */
static void hide_offset(struct walk *w, struct str name, const struct offset_entry *e)
{
	const struct image_topic *renamed = image_topic_by_id(w->how->image, e->topic_id);
	bool is_pending = w->how->is_pending(w->how->arg, name, e->partition);
	char text[KEY_BYTES];
	struct str key = make_hidden_key(name, e->topic_id, text);
	const struct offset_entry *have = offsets_find(w->offsets, key, e->partition);
	struct offset_entry copy = *e;

	if (is_pending && ((have && have->offset == e->offset && have->cut_epoch == e->cut_epoch) ||
			   offsets_of_topic(w->offsets, renamed, e->partition)))
		return; /* copied already; the tombstone follows the transaction's end */
	w->round.has_returning |= renamed != NULL;
	if (is_full(w))
		return;
	copy.committed_ms = i64_max(e->committed_ms, w->how->wall_ms);
	add_record(w, key, e->partition, &copy);
	if (!is_pending)
		add_record(w, name, e->partition, NULL);
}

static void check_named(struct walk *w, const struct offsets_topic *t)
{
	const struct image_topic *topic = image_topic_named(w->how->image, t->name);

	OFFSETS_FOR (e, t) {
		if (!topic || !uuid_eq(e->topic_id, topic->id))
			hide_offset(w, t->name, e);
		else if (e->is_id_assumed && !is_full(w) &&
			 !w->how->is_pending(w->how->arg, t->name, e->partition))
			add_record(w, t->name, e->partition, e);
	}
}

/* An offset that was committed for the topic after its return is the newer one, and stays. */
static void check_hidden(struct walk *w, const struct offsets_topic *t, bool may_write)
{
	OFFSETS_FOR (e, t) {
		const struct image_topic *topic = image_topic_by_id(w->how->image, e->topic_id);

		w->round.has_returning |= topic != NULL;
		if (!topic || !may_write || is_full(w))
			continue;
		if (!offsets_of_topic(w->offsets, topic, e->partition))
			add_record(w, topic->name, e->partition, e);
		add_record(w, t->name, e->partition, NULL);
	}
}

struct offsets_round offsets_rekey(const struct offsets *o, const struct offsets_rekey *how)
{
	struct walk w = { .offsets = o, .how = how };
	bool are_names_right;

	STRMAP_FOR (slot, &o->topics)
		if (!offsets_key_is_hidden(slot->key))
			check_named(&w, slot->value);
	are_names_right = w.round.n_records == 0;
	STRMAP_FOR (slot, &o->topics)
		if (offsets_key_is_hidden(slot->key))
			check_hidden(&w, slot->value, are_names_right);
	return w.round;
}
