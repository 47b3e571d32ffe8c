/* dir_listing.c - see dir_listing.h. */
#include "broker/log/dir_listing.h"

#include <stdlib.h>

#include "broker/log/format/epoch_file.h"
#include "broker/log/journal/journal_format.h"
#include "broker/log/state.h"
#include "broker/log/txn_checksums.h"

static void take_name(void *arg, const struct file_name *);
static int by_base(const void *, const void *);

enum err plog_names_read(struct env *env, const char *dir, struct plog_names *names)
{
	enum err e;

	*names = (struct plog_names){ 0 };
	e = env->files->list(env, dir, take_name, names);
	if (e)
		plog_names_free(names);
	else if (names->n > 0)
		qsort(names->v, (size_t)names->n, sizeof(*names->v), by_base);
	return e;
}

void plog_names_free(struct plog_names *names)
{
	mem_free(names->v);
	*names = (struct plog_names){ 0 };
}

static void take_name(void *arg, const struct file_name *name)
{
	struct plog_names *names = arg;
	struct found *f;
	const char *suffix;
	int64_t base;

	names->was_syncing |= plog_sync_is_name(name->name);
	names->has_holes |= plog_holes_is_name(name->name);
	names->has_damage_hint |= strcmp(name->name, DAMAGE_HINT_FILE) == 0;
	names->has_lost_start |= strcmp(name->name, LOST_START_FILE) == 0;
	names->has_doubted_start |= strcmp(name->name, DOUBTED_START_FILE) == 0;
	names->is_lowered |= plog_lowered_is_name(name->name);
	names->has_epochs |= strcmp(name->name, EPOCH_FILE) == 0;
	names->has_txn_checksums |= strcmp(name->name, TXN_CHECKSUMS_FILE) == 0;
	names->has_journal_id |= strcmp(name->name, JOURNAL_ID_FILE) == 0;
	if (name->is_dir || !segment_name(name->name, &base, &suffix) ||
	    strlen(suffix) >= sizeof(f->suffix))
		return;
	if (names->n == names->cap) {
		names->cap = names->cap ? 2 * names->cap : 16;
		names->v = mem_grow(names->v, (size_t)names->cap * sizeof(*names->v));
	}
	f = &names->v[names->n++];
	*f = (struct found){ .base = base, .bytes = name->size_bytes, .has_room = name->has_room };
	memcpy(f->suffix, suffix, strlen(suffix) + 1);
}

static int by_base(const void *a, const void *b)
{
	const struct found *x = a, *y = b;

	if (x->base != y->base)
		return x->base < y->base ? -1 : 1;
	return strcmp(x->suffix, y->suffix);
}

void plog_names_remove(struct plog_names *names, const struct found *f)
{
	size_t at = (size_t)(f - names->v);

	names->n--;
	memmove(&names->v[at], &names->v[at + 1], ((size_t)names->n - at) * sizeof(*f));
}

const struct found *plog_names_find(const struct plog_names *names, int64_t base,
				    const char *suffix)
{
	struct found key = { .base = base };

	memcpy(key.suffix, suffix, strlen(suffix) + 1);
	return names->n ? bsearch(&key, names->v, (size_t)names->n, sizeof(key), by_base) : NULL;
}

const struct found *plog_names_last(const struct plog_names *names, const char *suffix,
				    int64_t upto)
{
	for (int32_t i = names->n - 1; i >= 0; i--)
		if (names->v[i].base <= upto && found_is(&names->v[i], suffix))
			return &names->v[i];
	return NULL;
}

bool plog_names_shows_lost_log(const struct plog_names *names, const struct found *f)
{
	if (!found_is(f, ".index") || plog_names_find(names, f->base, ".log") ||
	    plog_names_last(names, ".log", f->base) ||
	    !plog_names_find(names, f->base, ".timeindex"))
		return false;
	for (int32_t i = 0; i < names->n; i++)
		if (str_has_suffix(str_of(names->v[i].suffix), STR(".swap")) ||
		    (names->v[i].base >= f->base && found_is(&names->v[i], ".log.deleted")))
			return false;
	return plog_names_last(names, ".log", INT64_MAX) != NULL;
}

bool found_is(const struct found *f, const char *suffix)
{
	return strcmp(f->suffix, suffix) == 0;
}
