/* presence.c - see presence.h. */
#include "broker/log/presence.h"

#include "broker/log/state.h"
#include "common/base/arena.h"

struct log_presence {
	bool lacks_segment; /* one was not found when it was opened */
	struct uuid id;
	char path[];
};

struct log_presence *log_presence_new(const struct plog *l, struct arena *mem)
{
	char path[SEGMENT_PATH_MAX];
	struct log_presence *p;
	size_t bytes;

	segment_path(path, &l->home, l->v[l->n - 1].base, ".log");
	bytes = sizeof(*p) + strlen(path) + 1;
	p = mem ? arena_must(mem, bytes) : mem_alloc(bytes);
	memcpy(p->path, path, strlen(path) + 1);
	p->id = l->active_id;
	for (int32_t i = 0; i < l->n; i++)
		p->lacks_segment |= l->v[i].is_gone;
	return p;
}

bool log_presence_check(struct env *env, const struct log_presence *p)
{
	return !p->lacks_segment && (uuid_is_zero(p->id) || uuid_eq(file_id(env, p->path), p->id));
}

bool plog_is_there(const struct plog *l)
{
	struct log_presence *p = log_presence_new(l, NULL);
	bool is_there = log_presence_check(l->home.env, p);

	mem_free(p);
	return is_there;
}
