/* open_transactions.c - see open_transactions.h. */
#include "controller/cli/mirror/open_transactions.h"

#include "common/wire/marker.h"
#include "controller/cli/base/json.h"
#include "controller/cli/mirror/cluster_probe.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_SHARE 3 /* of --timeout: a failover must not wait long for its report */
#define FETCH_BYTES (4 << 20)

static int compare_transactions(const void *x, const void *y)
{
	const struct open_transaction *a = x, *b = y;
	int by_topic = strcmp(a->topic, b->topic);

	if (a->producer_id != b->producer_id)
		return a->producer_id < b->producer_id ? -1 : 1;
	if (by_topic || a->partition != b->partition)
		return by_topic ? by_topic : a->partition - b->partition;
	return (a->first_offset > b->first_offset) - (a->first_offset < b->first_offset);
}

static void add_reported(struct open_transactions *all, int32_t n_sorted, const char *topic,
			 const mirror_report *r)
{
	for (int32_t i = 0; r && i < r->n_transactions; i++) {
		struct open_transaction key = { .topic = topic,
						.partition = r->partition,
						.producer_id = r->transactions[i].producer_id,
						.first_offset = r->transactions[i].first_offset,
						.last_timestamp_ms = -1 };
		struct open_transaction *t =
			bsearch(&key, all->v, (size_t)n_sorted, sizeof(key), compare_transactions);

		if (!t) {
			t = &all->v[all->n++];
			*t = key;
		}
		t->is_aborted = r->transactions[i].was_aborted;
	}
}

void open_transactions_collect(struct open_transactions *all, const struct mirror_state *m)
{
	struct open_transactions old = *all;
	size_t capacity = (size_t)old.n + 1;

	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		for (int32_t p = 0; p < t->image->n_partitions; p++)
			capacity += t->reports[p] ? (size_t)t->reports[p]->n_transactions : 0;
	all->v = arena_must(&m->cli->mem, sizeof(*all->v) * capacity);
	for (int32_t i = 0; i < old.n; i++)
		all->v[i] = old.v[i];
	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		for (int32_t p = 0; p < t->image->n_partitions; p++)
			add_reported(all, old.n, t->name, t->reports[p]);
	qsort(all->v, (size_t)all->n, sizeof(*all->v), compare_transactions);
}

/* ---- the search for commit markers ----------------------------------------------------------- */

struct commit_search {
	struct open_transactions *open;
	struct cli *cli;
	struct cli reader; /* the command's, with memory that each fetch releases */
	struct cluster_probe probe;
	int64_t deadline_ms;
};

/* The first transaction whose producer id is not below this one. */
static struct open_transaction *find_first(const struct open_transactions *all, int64_t producer_id)
{
	int32_t low = 0, high = all->n;

	while (low < high) {
		int32_t middle = low + (high - low) / 2;

		if (all->v[middle].producer_id < producer_id)
			low = middle + 1;
		else
			high = middle;
	}
	return &all->v[low];
}

static bool is_of_producer(const struct open_transactions *all, const struct open_transaction *t,
			   int64_t producer_id)
{
	return t < all->v + all->n && t->producer_id == producer_id;
}

static bool lies_in(const struct open_transaction *t, const struct probed_partition *p)
{
	return t->partition == p->number && str_eq(str_of(t->topic), p->topic);
}

static bool is_later(const struct open_transaction *t, int32_t epoch, int64_t timestamp_ms)
{
	return t->last_timestamp_ms >= 0 &&
	       (epoch > t->producer_epoch ||
		(epoch == t->producer_epoch && timestamp_ms > t->last_timestamp_ms));
}

/* Returns the time from which the partition may have one of the markers, or INT64_MAX.  A
 * producer's last timestamp is never below that of its last batch. */
static int64_t find_search_start(const struct open_transactions *all,
				 const struct probed_partition *p)
{
	int64_t from_ms = INT64_MAX;

	for (int32_t i = 0; i < p->producers->n_active_producers; i++) {
		const struct describe_producers_response_active_producer *seen =
			&p->producers->active_producers[i];

		for (const struct open_transaction *t = find_first(all, seen->producer_id);
		     is_of_producer(all, t, seen->producer_id); t++)
			if (!lies_in(t, p) &&
			    is_later(t, seen->producer_epoch, seen->last_timestamp))
				from_ms = i64_min(from_ms, t->last_timestamp_ms);
	}
	return from_ms;
}

typedef void batch_visitor(struct commit_search *, const struct probed_partition *,
			   const struct batch *);

static void note_open_batch(struct commit_search *s, const struct probed_partition *p,
			    const struct batch *b)
{
	for (struct open_transaction *t = find_first(s->open, b->producer_id);
	     is_of_producer(s->open, t, b->producer_id); t++)
		if (lies_in(t, p) && b->base_offset >= t->first_offset &&
		    !(b->attributes & BATCH_CONTROL)) {
			t->last_timestamp_ms = i64_max(t->last_timestamp_ms, b->max_timestamp_ms);
			t->producer_epoch = b->producer_epoch;
		}
}

static void note_commit(struct commit_search *s, const struct probed_partition *p,
			const struct batch *b)
{
	struct marker marker;
	char name[300];

	if (!(b->attributes & BATCH_CONTROL) || !marker_read(b, &marker) || !marker.is_commit)
		return;
	(void)snprintf(name, sizeof(name), "%.*s-%d", (int)p->topic.n, p->topic.at, p->number);
	for (struct open_transaction *t = find_first(s->open, b->producer_id);
	     is_of_producer(s->open, t, b->producer_id); t++) {
		struct name_list *list = &t->committed_in;

		if (!lies_in(t, p) && is_later(t, b->producer_epoch, b->max_timestamp_ms) &&
		    (list->n == 0 || strcmp(list->v[list->n - 1], name) != 0))
			name_list_add(list, &s->cli->mem, cli_z(s->cli, str_of(name)));
	}
}

/* Visits the batches from `offset` to the high watermark.  False: it did not get there. */
static bool scan_partition(struct commit_search *s, const struct probed_partition *p,
			   int64_t offset, batch_visitor *visit)
{
	for (int64_t was = -1; offset > was && offset < p->end && cli_now_ms() < s->deadline_ms;) {
		struct arena_mark mark = arena_mark(&s->reader.mem);
		struct records records = { 0 };
		struct batch b;

		was = offset;
		if (!cluster_probe_fetch(&s->probe, p, offset, FETCH_BYTES, &records))
			records.n = 0;
		for (int64_t at = 0; at < records.n &&
				     batch_view(&b, records.at + at, records.n - at) == BATCH_OK &&
				     b.size <= records.n - at;
		     at += b.size) {
			visit(s, p, &b);
			offset = batch_last_offset(&b) + 1;
		}
		arena_release(&s->reader.mem, mark);
	}
	return p->end >= 0 && offset >= p->end;
}

static void read_open_batches(struct commit_search *s, struct probed_partitions all)
{
	int64_t *from = arena_must(&s->reader.mem, sizeof(*from) * (size_t)all.n + 1);

	for (int32_t i = 0; i < all.n; i++)
		from[i] = INT64_MAX;
	for (const struct open_transaction *t = s->open->v; t < s->open->v + s->open->n; t++) {
		const struct probed_partition *p =
			cluster_probe_find_partition(all, str_of(t->topic), t->partition);

		if (p)
			from[p - all.v] = i64_min(from[p - all.v], t->first_offset);
	}
	for (int32_t i = 0; i < all.n; i++)
		(void)scan_partition(s, &all.v[i], from[i], note_open_batch);
}

static bool search_partition(struct commit_search *s, const struct probed_partition *p)
{
	int64_t from_ms, offset;

	if (!p->producers)
		return false;
	if ((from_ms = find_search_start(s->open, p)) == INT64_MAX)
		return true;
	return cli_now_ms() < s->deadline_ms &&
	       cluster_probe_find_offset(&s->probe, p, from_ms, &offset) &&
	       (offset < 0 || scan_partition(s, p, offset, note_commit));
}

/* A transaction may span all of the mirror's topics, also those that stay copies. */
static bool search_copies(struct commit_search *s, const struct mirror_state *m)
{
	const struct image *image = m->view.image;
	struct str *names = arena_must(&s->reader.mem, sizeof(*names) * (size_t)image->n_topics);
	struct probed_partitions all;
	bool is_complete = true;
	int n = 0;

	for (int32_t i = 0; i < image->n_topics; i++)
		if (image_topic_at(image, i)->mirror &&
		    str_eq(image_topic_at(image, i)->mirror->mirror, str_of(m->name)))
			names[n++] = image_topic_at(image, i)->name;
	all = cluster_probe_select(&s->probe, names, n);
	cluster_probe_read_producers(&s->probe, all);
	cluster_probe_read_ends(&s->probe, all);
	read_open_batches(s, all);
	for (int32_t i = 0; i < all.n; i++)
		is_complete &= search_partition(s, &all.v[i]);
	return is_complete;
}

void open_transactions_find_commits(struct open_transactions *all, const struct mirror_state *m)
{
	struct commit_search s = { all, m->cli, *m->cli,
				   .deadline_ms =
					   cli_now_ms() + m->cli->timeout_ms / TIMEOUT_SHARE };
	bool is_complete;

	if (all->n == 0)
		return;
	arena_init(&s.reader.mem, m->cli->mem.max_bytes);
	is_complete = !cluster_probe_open(&s.probe, &s.reader, NULL) && search_copies(&s, m);
	for (int32_t i = 0; i < all->n; i++)
		all->v[i].is_checked = is_complete && all->v[i].last_timestamp_ms >= 0;
	arena_fini(&s.reader.mem);
}

/* ---- output ---------------------------------------------------------------------------------- */

void open_transactions_print(struct cli *cli, const struct open_transactions *all)
{
	puts(all->n > 0 ? "Transactions that may be incomplete:"
			: "No open transaction was reported.");
	for (const struct open_transaction *t = all->v; t < all->v + all->n; t++) {
		printf("  producer %" PRId64 ": %s in %s-%d from offset %" PRId64, t->producer_id,
		       t->is_aborted ? "aborted" : "open", t->topic, t->partition, t->first_offset);
		if (t->committed_in.n > 0)
			printf(", but probably committed in %s\n",
			       name_list_format(&t->committed_in, &cli->mem));
		else
			puts(t->is_checked ? "; no other partition here has its commit"
					   : "; its other partitions were not checked");
	}
}

void open_transactions_write_json(struct json *j, struct cli *cli,
				  const struct open_transactions *all)
{
	json_array(j, "transactions");
	for (int32_t i = 0; i < all->n; i++) {
		const struct open_transaction *t = &all->v[i];

		json_object(j, NULL);
		json_i64(j, "producer_id", t->producer_id);
		json_str(j, "partition", arena_printf(&cli->mem, "%s-%d", t->topic, t->partition));
		json_i64(j, "first_offset", t->first_offset);
		json_bool(j, "aborted", t->is_aborted);
		name_list_write_json(j, "committed_in", &t->committed_in);
		json_bool(j, "checked", t->is_checked);
		json_close(j);
	}
	json_close(j);
}
