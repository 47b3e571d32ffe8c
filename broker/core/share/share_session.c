#include "broker/core/share/share_session.h"

#include "common/base/map.h"

/* The entry of a member.  It outlives its session while requests hold it. */
struct share_session {
	struct list opened; /* in the list of its connection, while it is open */
	uint64_t number;    /* 0: no session is open */
	uint64_t ended;     /* the last session that ended, until its records are released */
	int32_t epoch;      /* expected next */
	int32_t n_holds;
	uint64_t n_fetches;
	bool has_backlog;
	struct session_partition *partitions; /* sorted */
	int32_t n_partitions;
	struct str key, group, member; /* in `text` */
	char text[];
};

struct share_session_table {
	struct strmap entries;
	int32_t n_open, sessions_max;
	int64_t n_partitions;
	uint64_t last_number;
};

int session_partition_compare(const void *left, const void *right)
{
	const struct session_partition *a = left, *b = right;
	int order = memcmp(a->topic_id.b, b->topic_id.b, sizeof(a->topic_id.b));

	return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

struct share_session_table *share_session_table_new(int32_t sessions_max, uint64_t seed)
{
	struct share_session_table *t = mem_alloc(sizeof(*t));

	strmap_init(&t->entries, seed);
	t->sessions_max = sessions_max;
	return t;
}

void share_session_table_free(struct share_session_table *t)
{
	ASSERT(t->entries.n == 0 && t->n_open == 0 && t->n_partitions == 0);
	strmap_fini(&t->entries);
	mem_free(t);
}

/* ---- entries --------------------------------------------------------------------------------- */

/* The length of the group id, the group id, the member id. */
static struct str make_key(const struct share_session_request *r, struct arena *arena)
{
	size_t n = sizeof(r->group.n) + r->group.n + r->member.n;
	char *key = arena_must(arena, n);

	memcpy(key, &r->group.n, sizeof(r->group.n));
	memcpy(key + sizeof(r->group.n), r->group.at, r->group.n);
	memcpy(key + n - r->member.n, r->member.at, r->member.n);
	return (struct str){ key, n };
}

static struct share_session *add_entry(struct share_session_table *t,
				       const struct share_session_request *r, struct str key)
{
	struct share_session *s = mem_alloc(sizeof(*s) + key.n);

	memcpy(s->text, key.at, key.n);
	s->key = (struct str){ s->text, key.n };
	s->group = (struct str){ s->text + sizeof(r->group.n), r->group.n };
	s->member = (struct str){ s->text + key.n - r->member.n, r->member.n };
	list_init(&s->opened);
	strmap_put(&t->entries, s->key, s);
	return s;
}

static void take_hold(struct share_session *s, struct share_session_hold *hold)
{
	s->n_holds++;
	hold->entry = s;
	hold->group = s->group;
	hold->member = s->member;
	hold->number = s->number;
	hold->has_backlog = s->has_backlog;
}

static void set_partitions(struct share_session_table *t, struct share_session *s,
			   struct session_partition *partitions, int32_t n)
{
	t->n_partitions += n - s->n_partitions;
	mem_free(s->partitions);
	s->partitions = partitions;
	s->n_partitions = n;
}

/* The caller holds the entry. */
static void end_session(struct share_session_table *t, struct share_session *s,
			struct share_session_hold *hold)
{
	hold->displaced = s->n_holds > 1 ? s->number : 0;
	s->ended = s->number;
	s->number = 0;
	list_remove(&s->opened);
	set_partitions(t, s, NULL, 0);
	t->n_open--;
}

/* ---- partitions ------------------------------------------------------------------------------ */

/* Counts `kept` and the added partitions, without the forgotten ones.  `out` may be NULL. */
static int32_t merge_partitions(const struct session_partition *kept, int32_t n_kept,
				const struct share_session_request *r,
				struct session_partition *out)
{
	int32_t k = 0, a = 0, f = 0, n = 0;

	while (k < n_kept || a < r->n_added) {
		int order = k == n_kept       ? 1
			    : a == r->n_added ? -1
					      : session_partition_compare(&kept[k], &r->added[a]);
		const struct session_partition *next = order <= 0 ? &kept[k] : &r->added[a];

		k += order <= 0;
		a += order >= 0;
		while (f < r->n_forgotten && session_partition_compare(&r->forgotten[f], next) < 0)
			f++;
		if (f < r->n_forgotten && session_partition_compare(&r->forgotten[f], next) == 0)
			continue;
		if (out)
			out[n] = *next;
		n++;
	}
	return n;
}

static void update_partitions(struct share_session_table *t, struct share_session *s,
			      const struct share_session_request *r, int32_t n)
{
	struct session_partition *merged;

	if (n == s->n_partitions && r->n_forgotten == 0)
		return;
	merged = mem_alloc(sizeof(*merged) * (size_t)i32_max(n, 1));
	(void)merge_partitions(s->partitions, s->n_partitions, r, merged);
	set_partitions(t, s, merged, n);
}

/* Rotates by fetches, not by epochs: a client that acknowledges between its fetches would never
 * start with every second partition.  Sessions start at different places. */
static void copy_partitions(struct share_session *s, struct share_session_request *r,
			    struct arena *arena)
{
	size_t bytes = sizeof(*s->partitions) * (size_t)s->n_partitions;

	if (s->n_partitions == 0)
		return;
	r->partitions = memcpy(arena_must(arena, bytes), s->partitions, bytes);
	r->n_partitions = s->n_partitions;
	r->first = (int32_t)((s->number + s->n_fetches++) % (uint64_t)s->n_partitions);
}

/* ---- requests -------------------------------------------------------------------------------- */

static enum kerr refuse_request(struct share_session_request *r, enum kerr e, const char *message)
{
	r->message = message;
	return e;
}

static enum kerr check_epoch(const struct share_session_table *t, const struct share_session *s,
			     struct share_session_request *r)
{
	bool is_open = s && s->number;

	if (r->epoch == SHARE_EPOCH_OPEN && !r->is_fetch)
		return refuse_request(r, KERR_INVALID_SHARE_SESSION_EPOCH,
				      "Only a ShareFetch can open a share session.");
	if (r->epoch == SHARE_EPOCH_OPEN && !is_open && t->n_open >= t->sessions_max)
		return refuse_request(r, KERR_SHARE_SESSION_LIMIT_REACHED,
				      "The broker has too many share sessions: close consumers, or "
				      "raise group.share.max.share.sessions.");
	if (r->epoch == SHARE_EPOCH_OPEN)
		return KERR_NONE;
	if (!is_open)
		return refuse_request(r, KERR_SHARE_SESSION_NOT_FOUND,
				      "The member has no share session on this broker: open one "
				      "with epoch 0.");
	if (r->epoch != SHARE_EPOCH_CLOSE && r->epoch != s->epoch)
		return refuse_request(r, KERR_INVALID_SHARE_SESSION_EPOCH,
				      "The share session expects another epoch: open a new one "
				      "with epoch 0.");
	return KERR_NONE;
}

static void open_session(struct share_session_table *t, struct share_session *s,
			 struct share_session_request *r)
{
	r->hold.displaced = s->n_holds > 0 ? s->number : 0;
	t->n_open += s->number == 0;
	s->number = ++t->last_number;
	s->epoch = SHARE_EPOCH_OPEN;
	list_remove(&s->opened);
	list_push_back(r->opened, &s->opened);
	set_partitions(t, s, NULL, 0);
}

enum kerr share_session_enter(struct share_session_table *t, struct share_session_request *r,
			      struct arena *arena)
{
	struct str key = make_key(r, arena);
	struct share_session *s = strmap_find(&t->entries, key);
	bool opens = r->epoch == SHARE_EPOCH_OPEN;
	bool reads = r->is_fetch && r->epoch != SHARE_EPOCH_CLOSE;
	enum kerr e = check_epoch(t, s, r);
	int32_t n = 0;

	if (e != KERR_NONE)
		return e;
	if (reads) {
		n = s && !opens ? merge_partitions(s->partitions, s->n_partitions, r, NULL)
				: merge_partitions(NULL, 0, r, NULL);
		if (n > SHARE_SESSION_PARTITIONS_MAX ||
		    t->n_partitions - (s ? s->n_partitions : 0) + n > SHARE_TABLE_PARTITIONS_MAX)
			return refuse_request(r, KERR_SHARE_SESSION_LIMIT_REACHED,
					      "The share session, or all of them together, would "
					      "have too many partitions: subscribe to fewer.");
	}
	if (!s)
		s = add_entry(t, r, key);
	if (opens)
		open_session(t, s, r);
	take_hold(s, &r->hold);
	s->epoch = s->epoch == INT32_MAX ? 1 : s->epoch + 1;
	if (r->epoch == SHARE_EPOCH_CLOSE)
		end_session(t, s, &r->hold);
	if (reads) {
		update_partitions(t, s, r, n);
		copy_partitions(s, r, arena);
	}
	return KERR_NONE;
}

bool share_session_end_next(struct share_session_table *t, struct list *opened,
			    struct share_session_hold *hold)
{
	struct share_session *s = LIST_FIRST(opened, struct share_session, opened);

	if (!s)
		return false;
	take_hold(s, hold);
	end_session(t, s, hold);
	return true;
}

bool share_session_is_open(const struct share_session_hold *hold)
{
	return hold->entry->number == hold->number;
}

uint64_t share_session_leave(struct share_session_table *t, struct share_session_hold *hold)
{
	struct share_session *s = hold->entry;
	uint64_t ended = s->ended;

	s->has_backlog = hold->has_backlog;
	*hold = (struct share_session_hold){ 0 };
	if (--s->n_holds > 0)
		return 0;
	s->ended = 0;
	if (!s->number) {
		strmap_remove(&t->entries, s->key);
		mem_free(s);
	}
	return ended;
}
