/* share_metrics.c - see share_metrics.h. */
#include "broker/http/share_metrics.h"

#include "common/meta/share_counts.h"
#include "common/web/prom.h"

/* The partitions of one topic, which are adjacent in a group's lag. */
struct topic_lag {
	struct str group;
	Weir__PartitionLag **v;
	size_t n;
};

/* Moves `t`, which starts zeroed, to the next topic of the group. */
static bool next_topic(const Weir__GroupLag *g, struct topic_lag *t)
{
	size_t first = t->v ? (size_t)(t->v - g->partitions) + t->n : 0;

	if (!g->share || first == g->n_partitions)
		return false;
	*t = (struct topic_lag){ .group = { (const char *)g->group.data, g->group.len },
				 .v = &g->partitions[first] };
	while (first + t->n < g->n_partitions && strcmp(t->v[t->n]->topic, t->v[0]->topic) == 0)
		t->n++;
	return true;
}

/* ---- totals ---------------------------------------------------------------------------------- */

struct partition_totals {
	int64_t last[SHARE_COUNTS], total[SHARE_COUNTS];
};
struct topic_totals {
	struct partition_totals *v; /* owned; by partition */
	size_t n;
	char key[];
};

static void advance_partition(struct partition_totals *t, Weir__ShareProgress *p)
{
	bool has_restarted = false;

	for (enum share_count c = SHARE_ACCEPTED; c < SHARE_COUNTS; c++)
		has_restarted |= *share_count_at(p, c) < t->last[c];
	for (enum share_count c = SHARE_ACCEPTED; c < SHARE_COUNTS; c++) {
		int64_t *count = share_count_at(p, c);

		if (p->is_counted) {
			t->total[c] += *count - (has_restarted ? 0 : t->last[c]);
			t->last[c] = *count;
		}
		*count = t->total[c];
	}
}

static void advance_topic(const struct strmap *before, struct strmap *now,
			  const struct topic_lag *t)
{
	size_t topic_bytes = strlen(t->v[0]->topic) + 1;
	struct topic_totals *totals = mem_alloc(sizeof(*totals) + topic_bytes + t->group.n);
	struct str key = { totals->key, topic_bytes + t->group.n };
	const struct topic_totals *old;

	memcpy(totals->key, t->v[0]->topic, topic_bytes);
	if (t->group.n > 0)
		memcpy(totals->key + topic_bytes, t->group.at, t->group.n);
	old = strmap_find(before, key);
	for (size_t i = 0; i < t->n; i++)
		totals->n = size_max(totals->n, (size_t)t->v[i]->partition + 1);
	totals->v = mem_alloc(totals->n * sizeof(*totals->v));
	if (old)
		memcpy(totals->v, old->v, size_min(old->n, totals->n) * sizeof(*old->v));
	for (size_t i = 0; i < t->n; i++)
		advance_partition(&totals->v[t->v[i]->partition], t->v[i]->share);
	strmap_put(now, key, totals);
}

void share_totals_init(struct share_totals *all, uint64_t seed)
{
	strmap_init(&all->by_topic, seed);
}

void share_totals_clear(struct share_totals *all)
{
	STRMAP_FOR (slot, &all->by_topic) {
		mem_free(((struct topic_totals *)slot->value)->v);
		mem_free(slot->value);
	}
	strmap_fini(&all->by_topic);
}

void share_totals_advance(struct share_totals *all, const Weir__GroupLags *lags)
{
	struct share_totals now;

	share_totals_init(&now, all->by_topic.seed);
	for (size_t i = 0; i < lags->n_groups; i++)
		for (struct topic_lag t = { 0 }; next_topic(lags->groups[i], &t);)
			advance_topic(&all->by_topic, &now.by_topic, &t);
	share_totals_clear(all);
	*all = now;
}

/* ---- samples --------------------------------------------------------------------------------- */

/* They continue enum share_count. */
enum { BACKLOG = SHARE_COUNTS, DELETED, OLDEST_MS, START_OFFSET };

static const struct family {
	const char *name, *help;
	int figure;
	bool is_detailed;
} families[] = {
	{ "weir_sharegroup_backlog", "Records that a share group has not finished.", BACKLOG,
	  false },
	{ "weir_sharegroup_oldest_seconds", "Age of the oldest unfinished record.", OLDEST_MS,
	  false },
	{ "weir_sharegroup_deleted_records",
	  "Records that were deleted before a share group finished them.", DELETED, false },
	{ "weir_sharegroup_in_flight", "Records that consumers hold.", SHARE_IN_FLIGHT, false },
	{ "weir_sharegroup_pending_dead_letters", "Records whose dead letters are not written yet.",
	  SHARE_PENDING_DEAD_LETTERS, false },
	{ "weir_sharegroup_accepted_total", "Records that consumers accepted.", SHARE_ACCEPTED,
	  false },
	{ "weir_sharegroup_rejected_total", "Records that consumers rejected.", SHARE_REJECTED,
	  false },
	{ "weir_sharegroup_redelivered_total", "Deliveries of a record after its first.",
	  SHARE_REDELIVERED, false },
	{ "weir_sharegroup_exhausted_total", "Records that reached the delivery limit.",
	  SHARE_EXHAUSTED, false },
	{ "weir_sharegroup_dead_letters_total", "Dead letters that were written.",
	  SHARE_DEAD_LETTERS, false },
	{ "weir_sharegroup_partition_backlog", "Records that a share group has not finished.",
	  BACKLOG, true },
	{ "weir_sharegroup_start_offset", "Offset of the oldest unfinished record.", START_OFFSET,
	  true },
};

static bool is_counter(int figure)
{
	return figure >= SHARE_ACCEPTED && figure < SHARE_COUNTS;
}

/* Returns -1 if it is not known. */
static int64_t get_figure(const Weir__PartitionLag *p, int figure)
{
	switch (figure) {
	case BACKLOG: return p->has_records ? p->records : -1;
	case DELETED: return p->has_deleted_records ? p->deleted_records : -1;
	case OLDEST_MS: return p->has_age_ms ? p->age_ms : -1;
	case START_OFFSET: return p->committed;
	default:
		return p->share->is_counted || is_counter(figure)
			       ? *share_count_at(p->share, (enum share_count)figure)
			       : -1;
	}
}

static void put_topic(struct writer *w, const struct family *f, const struct topic_lag *t)
{
	struct prom_label labels[] = { { .name = "group", .text = t->group },
				       { .name = "topic", .text = str_of(t->v[0]->topic) },
				       { .name = "partition" } };
	int64_t sum = 0, most = -1;

	for (size_t i = 0; i < t->n; i++) {
		int64_t value = get_figure(t->v[i], f->figure);

		sum += i64_max(value, 0);
		most = i64_max(most, value);
		labels[2].number = t->v[i]->partition;
		if (f->is_detailed && value >= 0)
			prom_sample(w, f->name, (struct prom_labels){ labels, 3 }, value);
	}
	if (f->is_detailed || most < 0)
		return;
	if (f->figure == OLDEST_MS)
		prom_seconds(w, f->name, (struct prom_labels){ labels, 2 }, most * 1000);
	else
		prom_sample(w, f->name, (struct prom_labels){ labels, 2 }, sum);
}

static void put_members(struct writer *w, const Weir__GroupLags *lags)
{
	static const char name[] = "weir_sharegroup_members";

	prom_family(w, name, "gauge", "Members of each share group.");
	for (size_t i = 0; lags && i < lags->n_groups; i++) {
		const Weir__GroupLag *g = lags->groups[i];
		struct str group = { (const char *)g->group.data, g->group.len };

		if (g->share)
			prom_sample(w, name, PROM_LABELS({ .name = "group", .text = group }),
				    g->members);
	}
}

void share_metrics_write(struct writer *w, const Weir__GroupLags *lags, bool is_detailed)
{
	if (!is_detailed)
		put_members(w, lags);
	for (const struct family *f = families; f < families + ARRAY_LEN(families); f++) {
		if (f->is_detailed != is_detailed)
			continue;
		prom_family(w, f->name, is_counter(f->figure) ? "counter" : "gauge", f->help);
		for (size_t i = 0; lags && i < lags->n_groups; i++)
			for (struct topic_lag t = { 0 }; next_topic(lags->groups[i], &t);)
				put_topic(w, f, &t);
	}
}
