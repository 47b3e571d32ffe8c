/* site_reader.c - reads with read_committed from random offsets.  What a consumer would return must
 * agree with the producers' intent, and with the markers in the same response. */
#include "common/wire/marker.h"
#include "common/wire/schema.h"
#include "kafka/fetch.h"
#include "tests/sim/mirror/sites.h"

#define FETCH_VERSION 12
#define PAUSE_MS 300
#define PRODUCERS_MAX 16

struct committed_fetch {
	struct site_log *log;
	int64_t offset; /* then where to continue */
	struct fetch_request_partition partition;
	struct fetch_request_topic topic;
	struct fetch_request request;
};
struct site_reader {
	struct client client;
	struct site *site;
	struct timer next;
	struct committed_fetch fetch;
};
struct producer_view {
	int64_t id;
	int64_t last_marker;            /* in this response; -1: none */
	bool has_returned, has_skipped; /* records since then */
};

static struct producer_view *find_producer(struct producer_view *all, int *n, int64_t id)
{
	for (int i = 0; i < *n; i++)
		if (all[i].id == id)
			return &all[i];
	ASSERT(*n < PRODUCERS_MAX);
	all[*n] = (struct producer_view){ .id = id, .last_marker = -1 };
	return &all[(*n)++];
}

/* As in a consumer, a listed transaction lasts until its producer's next abort marker. */
static bool is_skipped(const struct fetch_response_partition *r, const struct batch *b,
		       int64_t last_abort)
{
	for (int32_t i = 0; i < r->n_aborted_transactions; i++)
		if (r->aborted_transactions[i].producer_id == b->producer_id &&
		    r->aborted_transactions[i].first_offset <= batch_last_offset(b) &&
		    r->aborted_transactions[i].first_offset > last_abort)
			return true;
	return false;
}

static void check_batch(const struct site_log *l, const struct fetch_response_partition *r,
			const struct batch *b, struct producer_view *p)
{
	struct record_walk walk;
	struct record record;
	struct marker marker;

	if (b->attributes & BATCH_CONTROL) {
		if (!marker_read(b, &marker))
			return;
		if (marker.is_commit ? p->has_skipped : p->has_returned)
			site_log_fail(l, "read_committed %s the transaction that ends at %lld",
				      marker.is_commit ? "skips committed records of"
						       : "returns aborted records of",
				      (long long)b->base_offset);
		*p = (struct producer_view){ p->id,
					     marker.is_commit ? p->last_marker : b->base_offset,
					     false, false };
		return;
	}
	if (is_skipped(r, b, p->last_marker)) {
		p->has_skipped = true;
		return;
	}
	p->has_returned = true;
	record_walk_init(&walk, b, b->at + BATCH_HEADER_BYTES,
			 (size_t)(b->size - BATCH_HEADER_BYTES));
	while (record_walk_next(&walk, &record))
		if (cluster_value(&record) & VALUE_ABORTED)
			site_log_fail(l,
				      "read_committed returns offset %lld, which nobody committed",
				      (long long)record.offset);
}

static void take_records(void *arg, const void *response)
{
	const struct fetch_response *all = response;
	const struct fetch_response_partition *r;
	struct producer_view producers[PRODUCERS_MAX];
	struct committed_fetch *f = arg;
	int n_producers = 0;
	struct batch b;

	if (all->n_responses == 0 || all->responses[0].n_partitions == 0)
		return;
	r = &all->responses[0].partitions[0];
	for (int64_t at = 0; at + BATCH_HEADER_BYTES <= r->records.n; at += b.size) {
		if (batch_view(&b, r->records.at + at, r->records.n - at) != BATCH_OK ||
		    b.size > r->records.n - at)
			break;
		if ((b.attributes & BATCH_TRANSACTIONAL) && b.n_records > 0)
			check_batch(f->log, r, &b,
				    find_producer(producers, &n_producers, b.producer_id));
		f->offset = batch_last_offset(&b) + 1;
	}
}

static void make_request(struct committed_fetch *f)
{
	schema_init(&fetch_request_partition_schema, &f->partition);
	f->partition.partition = f->log->partition;
	f->partition.fetch_offset = f->offset;
	f->partition.partition_max_bytes = 1 << 20;
	f->topic = (struct fetch_request_topic){ .topic = str_of(f->log->topic->name),
						 .partitions = &f->partition,
						 .n_partitions = 1 };
	schema_init(&fetch_request_schema, &f->request);
	f->request.isolation_level = 1;
	f->request.topics = &f->topic;
	f->request.n_topics = 1;
}

void site_reader_read_all(struct site_log *l)
{
	struct sites *all = l->site->sites;
	struct committed_fetch f = { .log = l };

	for (int64_t since_us = all->world->now_us;;) {
		const struct partition *p = site_log_leader(l);
		int64_t from = f.offset = p ? i64_max(f.offset, p->replica.log_start) : f.offset;

		if (p && f.offset >= p->replica.log_end)
			return;
		make_request(&f);
		if (p)
			(void)site_call(l->site, site_log_decided(l)->leader - 1, API_FETCH,
					FETCH_VERSION, &f.request, take_records, &f);
		if (f.offset == from)
			sites_wait(all, since_us, "read_committed does not reach the end of a log");
	}
}

static void on_fetched(void *arg, enum err e, const void *response)
{
	struct site_reader *r = arg;

	if (!e)
		take_records(&r->fetch, response);
	timer_after_ms(r->client.env, &r->next, PAUSE_MS);
}

static void on_next(void *arg)
{
	struct site_reader *r = arg;
	struct prng *prng = &r->client.env->prng;
	struct site_log *l = &r->site->log[prng_below(prng, UNCLEAN * SITE_PARTITIONS)];
	const struct partition *p = site_log_leader(l);

	if (!p) {
		timer_after_ms(r->client.env, &r->next, PAUSE_MS);
		return;
	}
	r->fetch.log = l;
	r->fetch.offset = i64_max(p->replica.log_start,
				  p->replica.high_watermark - 1 - (int64_t)prng_below(prng, 100));
	make_request(&r->fetch);
	client_ask(&r->client, site_log_decided(l)->leader - 1, API_FETCH, FETCH_VERSION,
		   &r->fetch.request, on_fetched, r);
}

void site_reader_start(struct site *s)
{
	struct site_reader *r = mem_alloc(sizeof(*r));

	site_add_client(s, &r->client, "reader");
	r->site = s;
	timer_init(&r->next, on_next, r);
	timer_after_ms(r->client.env, &r->next, PAUSE_MS);
}
