/* assign.c - see assign.h.  Kafka's RangeAssignor, RoundRobinAssignor, StickyAssignor and
 * CooperativeStickyAssignor, and the consumer protocol's uniform one (KIP-848). */
#include "controller/cli/model/groups/assign.h"

bool assignor_parse_name(const char *name, enum assignor *out)
{
	static const struct {
		const char *name;
		enum assignor is;
	} names[] = {
		{ "range", ASSIGN_RANGE },     { "roundrobin", ASSIGN_ROUNDROBIN },
		{ "sticky", ASSIGN_STICKY },   { "cooperative-sticky", ASSIGN_STICKY },
		{ "uniform", ASSIGN_UNIFORM },
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (strcmp(names[i].name, name) == 0) {
			*out = names[i].is;
			return true;
		}
	return false;
}

/* The i-th of n members has so many of p things: the first ones get what is left over. */
static int32_t quota(int64_t p, int32_t n, int32_t i)
{
	return (int32_t)(p / n) + (i < p % n);
}

static int64_t count(const struct assign_topic *t, int n_topics)
{
	int64_t n = 0;

	for (int i = 0; i < n_topics; i++)
		n += t[i].n_partitions;
	return n;
}

/* One after the other takes its quota of what nobody has (owner -1), in order. */
static void fill(struct assign_topic *t, int n_topics, int32_t *room, int32_t n_members)
{
	int32_t m = 0;

	for (int i = 0; i < n_topics; i++)
		for (int32_t p = 0; p < t[i].n_partitions; p++) {
			if (t[i].owner[p] >= 0)
				continue;
			while (m < n_members && room[m] == 0)
				m++;
			ASSERT(m < n_members);
			t[i].owner[p] = m;
			room[m]--;
		}
}

static void forget(struct assign_topic *t, int n_topics)
{
	for (int i = 0; i < n_topics; i++)
		for (int32_t p = 0; p < t[i].n_partitions; p++)
			t[i].owner[p] = -1;
}

static void assign_chunks(struct assign_topic *t, int n_topics, int32_t n_members)
{
	int32_t *room = mem_alloc(sizeof(*room) * (size_t)n_members);
	int64_t all = count(t, n_topics);

	for (int32_t m = 0; m < n_members; m++)
		room[m] = quota(all, n_members, m);
	forget(t, n_topics);
	fill(t, n_topics, room, n_members);
	mem_free(room);
}

void assign(enum assignor a, struct assign_topic *t, int n_topics, int32_t n_members)
{
	int64_t at = 0;

	if (a == ASSIGN_UNIFORM)
		assign_chunks(t, n_topics, n_members);
	for (int i = 0; i < n_topics; i++) {
		if (a == ASSIGN_RANGE)
			assign_chunks(&t[i], 1, n_members);
		for (int32_t p = 0; p < t[i].n_partitions; p++)
			if (a == ASSIGN_ROUNDROBIN || a == ASSIGN_STICKY)
				t[i].owner[p] = (int32_t)(at++ % n_members);
	}
}

/* Keeps what a member has, up to its quota; the extra ones go to those who have more already. */
void assign_again(enum assignor a, struct assign_topic *t, int n_topics, int32_t was,
		  int32_t n_members)
{
	int32_t *has, *room, extra;
	int64_t all = count(t, n_topics);

	if (a == ASSIGN_RANGE || a == ASSIGN_ROUNDROBIN) {
		assign(a, t, n_topics, n_members);
		return;
	}
	has = mem_alloc(sizeof(*has) * (size_t)i32_max(was, n_members));
	room = mem_alloc(sizeof(*room) * (size_t)n_members);
	extra = (int32_t)(all % n_members);
	for (int i = 0; i < n_topics; i++)
		for (int32_t p = 0; p < t[i].n_partitions; p++)
			has[t[i].owner[p]]++;
	for (int32_t m = 0; m < n_members; m++) {
		bool is_more = extra > 0 && has[m] > all / n_members;

		room[m] = (int32_t)(all / n_members) + is_more;
		extra -= is_more;
	}
	for (int32_t m = 0; m < n_members && extra > 0; m++)
		if (room[m] == all / n_members) {
			room[m]++;
			extra--;
		}
	for (int i = 0; i < n_topics; i++)
		for (int32_t p = 0; p < t[i].n_partitions; p++) {
			int32_t *owner = &t[i].owner[p];

			if (*owner >= n_members || room[*owner] == 0)
				*owner = -1;
			else
				room[*owner]--;
		}
	fill(t, n_topics, room, n_members);
	mem_free(has);
	mem_free(room);
}
