/* open_files.c - see open_files.h.
 *
 *   use     -> count, to the end of the list -> make_room, when there are too many
 *   tick    -> the first ones of the list, as far as they are idle
 *   give_up -> close; where that is not enough: asked -> flush -> open_files_flushed -> close */
#include "broker/log/open_files.h"

#define SQUEEZE_PART 8
#define GROWTH_MIN 2 /* of a squeezed budget, in a tick */
#define TRIES_MAX 16 /* users that cannot close at once, looked at to make room */

static void count(struct files_user *);
static void make_room(struct open_files *, int32_t n_max, const struct files_user *but);
static bool give_up(struct files_user *, bool may_flush);

void open_files_init(struct open_files *of, int32_t n_max, bool (*close)(struct files_user *),
		     void (*flush)(struct files_user *))
{
	n_max = i32_max(n_max, FILES_MIN);
	*of = (struct open_files){
		.n_max = n_max, .n_limit = n_max, .close = close, .flush = flush
	};
	list_init(&of->users);
	list_init(&of->asked);
}

/* On the hot path: the list is touched once a tick only. */
void open_files_use(struct files_user *u)
{
	struct open_files *of = u->home;

	if (!of || (u->n == u->n_counted && u->used == of->tick))
		return;
	count(u);
	u->used = of->tick;
	if (u->is_asked)
		return; /* it goes on living when its flush is over */
	list_remove(&u->node);
	if (u->n > 0)
		list_push_back(&of->users, &u->node);
	if (of->n > of->n_max)
		make_room(of, of->n_max, u);
}

static void count(struct files_user *u)
{
	u->home->n += u->n - u->n_counted;
	u->home->n_leaving += u->is_asked ? u->n - u->n_counted : 0;
	u->n_counted = u->n;
}

/* Whose bytes must be flushed first leaves the list until they are. */
static void make_room(struct open_files *of, int32_t n_max, const struct files_user *but)
{
	int tries = 0;

	LIST_FOR (u, &of->users, struct files_user, node) {
		if (of->n - of->n_leaving <= n_max || tries == TRIES_MAX)
			return;
		if (u != but && !give_up(u, true))
			tries++;
	}
}

static bool give_up(struct files_user *u, bool may_flush)
{
	struct open_files *of = u->home;
	bool is_all = of->close(u);

	count(u);
	if (is_all)
		list_remove(&u->node);
	if (is_all || u->is_asked || !may_flush || of->n_asked >= FILES_FLUSHES_MAX)
		return is_all;
	open_files_note_closing(u);
	of->flush(u);
	return false;
}

void open_files_note_closing(struct files_user *u)
{
	struct open_files *of = u->home;

	u->is_asked = true;
	of->n_asked++;
	of->n_leaving += u->n_counted;
	list_remove(&u->node);
	list_push_back(&of->asked, &u->node);
}

void open_files_make_room(struct open_files *of)
{
	make_room(of, of->n_max, NULL);
}

static bool is_idle(const struct files_user *u)
{
	const struct open_files *of = u->home;

	return of->tick - u->used >= (of->is_scarce ? FILES_SCARCE_TICKS : FILES_IDLE_TICKS);
}

/* A log that was used meanwhile keeps its files, if there is room. */
void open_files_flushed(struct files_user *u)
{
	struct open_files *of = u->home;

	if (!of || !u->is_asked)
		return;
	of->n_leaving -= u->n_counted;
	of->n_asked--;
	u->is_asked = false;
	count(u);
	list_remove(&u->node);
	if (u->n == 0)
		return;
	list_push_back(&of->users, &u->node);
	if (of->n > of->n_max || is_idle(u))
		(void)give_up(u, false);
}

static bool lower_budget(struct open_files *of, const struct files_user *u)
{
	int32_t n = of->n;

	of->n_max = i32_max(FILES_SQUEEZED_MIN, i32_min(of->n_max, n - n / SQUEEZE_PART - 1));
	make_room(of, of->n_max, u);
	return of->n < n;
}

bool open_files_squeeze(struct files_user *u)
{
	return u->home && lower_budget(u->home, u);
}

bool open_files_reclaim(struct open_files *of)
{
	return lower_budget(of, NULL) || of->n_asked > 0;
}

/* The limit of a running process may be changed from outside.  A failed flush leaves the budget
 * exceeded, and no further use may come to make room. */
void open_files_tick(struct open_files *of, int32_t n_limit, bool is_scarce)
{
	int32_t n_left = of->n; /* a user that cannot be flushed returns to the list at once */

	of->tick++;
	of->is_scarce = is_scarce;
	of->n_limit = i32_max(n_limit, FILES_MIN);
	of->n_max = i32_min(of->n_limit, of->n_max + i32_max(of->n_max / SQUEEZE_PART, GROWTH_MIN));
	LIST_FOR (u, &of->users, struct files_user, node) {
		if (!is_idle(u) || n_left-- == 0)
			break;
		(void)give_up(u, is_scarce || of->tick - u->used >= FILES_DIRTY_TICKS);
	}
	open_files_make_room(of);
}

void open_files_join(struct open_files *of, struct files_user *u)
{
	ASSERT(!u->home);
	list_init(&u->node);
	u->home = of;
	u->n_counted = 0;
	u->used = of->tick - 1;
	open_files_use(u);
}

void open_files_leave(struct files_user *u)
{
	struct open_files *of = u->home;

	u->home = NULL;
	if (!of || list_empty(&u->node))
		return; /* it has none: what all share is left alone, perhaps by several threads */
	of->n -= u->n_counted;
	of->n_asked -= u->is_asked;
	of->n_leaving -= u->is_asked ? u->n_counted : 0;
	u->n_counted = 0;
	u->is_asked = false;
	list_remove(&u->node);
}

void open_files_leave_all(struct open_files *of)
{
	LIST_FOR (u, &of->users, struct files_user, node)
		open_files_leave(u);
	LIST_FOR (u, &of->asked, struct files_user, node)
		open_files_leave(u);
}
