/* trash_remnants.c - see trash_remnants.h. */
#include "broker/shard/trash/trash_remnants.h"

#include <stdio.h>

#include "broker/log/dir_listing.h"
#include "broker/log/format/partition_meta.h"
#include "broker/log/journal/journal_format.h"
#include "broker/log/segment.h"
#include "common/base/uuid_pb.h"

#define KINDS (WEIR__REMNANT_KIND__REMNANT_UNREADABLE + 1)
#define PATHS_MAX 5

struct search {
	struct arena *mem;
	const struct trash_index *index;
	struct str topic;
	struct uuid topic_id;
	bool is_whole;
	struct map partitions; /* number -> Weir__PurgedPartition */
	Weir__Remnants **found;
};

static void add_remnant(struct search *s, Weir__RemnantKind kind, const char *path)
{
	Weir__Remnants *r = s->found[kind];

	if (r->count++ < PATHS_MAX)
		r->paths[r->n_paths++] = (char *)(uintptr_t)arena_printf(s->mem, "%s", path).at;
}

static Weir__RemnantKind classify_file(const struct plog_names *names, const struct found *f,
				       const Weir__PurgedPartition *purged)
{
	if (found_is(f, ".log.corrupt"))
		return WEIR__REMNANT_KIND__REMNANT_CORRUPT;
	if (f == plog_names_last(names, ".log", purged->log_start) &&
	    purged->log_start < purged->high_watermark)
		return WEIR__REMNANT_KIND__REMNANT_SEGMENT;
	return WEIR__REMNANT_KIND__REMNANT_PENDING;
}

static void search_log(struct search *s, const char *dir, const Weir__PurgedPartition *purged)
{
	char path[SEGMENT_PATH_MAX];
	struct plog_names names;
	enum err e = plog_names_read(s->index->env, dir, &names);

	if (e && e != ERR_NOT_FOUND)
		add_remnant(s, WEIR__REMNANT_KIND__REMNANT_UNREADABLE, dir);
	for (int32_t i = 0; i < names.n && names.v[i].base < purged->log_start; i++) {
		const struct found *f = &names.v[i];

		if (f->bytes == 0 || strncmp(f->suffix, ".log", strlen(".log")) != 0)
			continue;
		segment_path(path, &(struct segment_home){ .dir = dir }, f->base, f->suffix);
		add_remnant(s, classify_file(&names, f, purged), path);
	}
	plog_names_free(&names);
}

/* A replica, its copy during a move, or a directory that waits for its removal. */
static void search_replica(struct search *s, struct str name, const char *path)
{
	const Weir__PurgedPartition *purged;
	struct str plain, topic;
	int32_t partition = -1;
	struct uuid id;

	if (!logdir_future_parse(name, &plain) && !logdir_deleted_parse(name, &plain))
		plain = name;
	if (!logdir_parse(plain, &topic, &partition))
		topic = name;
	if (s->topic.n > LOGDIR_UNCUT_MAX && topic.n >= LOGDIR_UNCUT_MAX
		    ? memcmp(topic.at, s->topic.at, LOGDIR_UNCUT_MAX) != 0
		    : !str_eq(topic, s->topic))
		return;
	if (!partition_meta_read(s->index->env, path, &id) && !uuid_eq(id, s->topic_id))
		return;
	if (s->is_whole || partition < 0)
		add_remnant(s, WEIR__REMNANT_KIND__REMNANT_PENDING, path);
	else if ((purged = map_find(&s->partitions, (uint64_t)partition)))
		search_log(s, path, purged);
}

/* Entries have whole segments, so a trim's entry may have records below its start. */
static void search_entry(struct search *s, const struct trash_row *row, const char *path)
{
	const Weir__TrashEntry *e = row->entry;
	const Weir__PurgedPartition *purged = map_find(&s->partitions, (uint64_t)e->partition);
	bool is_tail = e->reason == WEIR__TRASH_REASON__TRASH_TRUNCATED;
	struct uuid id;

	if (!uuid_of(&e->topic_id, &id) || !uuid_eq(id, s->topic_id))
		return;
	/* The client is not authorized for a name that the topic had earlier. */
	if (s->is_whole || (purged && (!is_tail || e->start < purged->log_start)))
		add_remnant(s, WEIR__REMNANT_KIND__REMNANT_TRASH,
			    str_eq(str_of(e->topic), s->topic) ? path : s->index->root);
}

/* A journal has pieces of overwritten frames, which no longer tell their partition. */
static void search_name(void *arg, const struct file_name *name)
{
	struct search *s = arg;
	const struct trash_row *row = strmap_find(&s->index->rows, str_of(name->name));
	char path[SMALL_PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", s->index->root, name->name);
	if (row)
		search_entry(s, row, path);
	else if (name->is_dir)
		search_replica(s, str_of(name->name), path);
	else if (strcmp(name->name, JOURNAL_FILE) == 0)
		add_remnant(s, WEIR__REMNANT_KIND__REMNANT_JOURNAL, path);
	else if (strcmp(name->name, JOURNAL_FILE ".corrupt") == 0)
		add_remnant(s, WEIR__REMNANT_KIND__REMNANT_CORRUPT, path);
}

void trash_remnants_find(struct arena *mem, const struct trash_index *index, bool is_online,
			 const Weir__TrashRequest *m, Weir__TrashEntries *out)
{
	const Weir__PurgedRecords *purged = m->find_remnants;
	struct search s = { .mem = mem,
			    .index = index,
			    .topic = str_of(m->topic),
			    .is_whole = purged->whole_topic };

	if (!uuid_of(&purged->topic_id, &s.topic_id))
		return;
	if (!out->remnants)
		out->remnants = arena_must(mem, sizeof(Weir__Remnants *) * KINDS);
	s.found = out->remnants;
	while (out->n_remnants < KINDS) {
		size_t kind = out->n_remnants++;

		s.found[kind] = arena_must(mem, sizeof(Weir__Remnants));
		weir__remnants__init(s.found[kind]);
		s.found[kind]->kind = (Weir__RemnantKind)kind;
		s.found[kind]->paths = arena_must(mem, sizeof(char *) * PATHS_MAX);
	}
	map_init(&s.partitions, index->rows.seed);
	for (size_t i = 0; i < purged->n_partitions; i++)
		map_put(&s.partitions, (uint64_t)purged->partitions[i]->partition,
			purged->partitions[i]);
	if (!is_online || index->env->files->list(index->env, index->root, search_name, &s))
		add_remnant(&s, WEIR__REMNANT_KIND__REMNANT_UNREADABLE, index->root);
	map_fini(&s.partitions);
}
