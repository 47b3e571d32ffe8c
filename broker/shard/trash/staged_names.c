/* staged_names.c - see staged_names.h. */
#include "broker/shard/trash/staged_names.h"

#include <stdio.h>

#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_stage.h"
#include "common/base/spin.h"

struct staged_name {
	enum err err; /* of reading its manifest */
	char text[];
};
struct load {
	const struct trash_index *index;
	const struct strmap *known;
	struct strmap found;
};

static void free_names(struct strmap *map)
{
	STRMAP_FOR (slot, map)
		mem_free(slot->value);
	strmap_fini(map);
}

static enum err check_manifest(const struct trash_index *x, const char *name)
{
	Weir__TrashEntry *entry = NULL;
	char path[SMALL_PATH_MAX];
	enum err e;

	snprintf(path, sizeof(path), "%s/%s", x->root, name);
	e = trash_manifest_read(x->env, path, &entry);
	if (!e && strcmp(entry->directory, name) != 0)
		e = ERR_NOT_FOUND;
	trash_manifest_free(entry);
	return e;
}

static void add_name(void *arg, const struct file_name *file)
{
	struct load *l = arg;
	struct str text = str_of(file->name);
	const struct staged_name *known = strmap_find(l->known, text);
	struct staged_name *name;

	if (!file->is_dir || !trash_stage_is_name(file->name) || strmap_find(&l->found, text))
		return;
	name = mem_alloc(sizeof(*name) + text.n + 1);
	memcpy(name->text, file->name, text.n + 1);
	name->err = known && !known->err ? ERR_OK : check_manifest(l->index, file->name);
	strmap_put(&l->found, str_of(name->text), name);
}

enum err staged_names_load(struct staged_names *s, const struct trash_index *x)
{
	struct load l = { .index = x, .known = &s->map };
	struct strmap old = s->map;
	enum err e;

	strmap_init(&l.found, x->rows.seed);
	e = x->has_staged ? x->env->files->list(x->env, x->root, add_name, &l) : ERR_OK;
	if (e) {
		free_names(&l.found);
		return e;
	}
	spin_lock(&s->lock);
	s->map = l.found;
	spin_unlock(&s->lock);
	free_names(&old);
	return ERR_OK;
}

enum err staged_names_find(struct staged_names *s, struct uuid topic_id, int32_t partition)
{
	const struct staged_name *name;
	char text[LOGDIR_NAME_MAX];
	enum err e;

	trash_stage_format_name(topic_id, partition, text);
	spin_lock(&s->lock);
	name = strmap_find(&s->map, str_of(text));
	e = name ? name->err : ERR_NOT_FOUND;
	spin_unlock(&s->lock);
	return e;
}

void staged_names_fini(struct staged_names *s)
{
	free_names(&s->map);
}
