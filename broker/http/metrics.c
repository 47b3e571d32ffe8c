/* metrics.c - a family of metrics stands together, as the format asks; topics by name, so that two
 * answers can be compared.
 *
 * Each sample comes from one broker, so that sums are right: partitions from their leader, what is
 * one number for the cluster from the first broker in service. */
#include "broker/http/metrics.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/http/metrics_requests.h"
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/base/client_report.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/base/shard.h"
#include "common/base/arena.h"
#include "common/base/text.h"
#include "common/base/version.h"
#include "common/meta/health/census.h"
#include "common/web/prom.h"

#define ROWS_BYTES_MAX ((size_t)256 << 20)
#define L_TOPIC(t) PROM_LABELS({ .name = "topic", .text = (t) })

struct row { /* of a topic, or of a client */
	struct str name;
	int64_t v[TOPIC_COUNTS];
};
struct rows { /* of all shards, added up */
	struct arena arena;
	struct strmap by_name;
	struct row **sorted;
	size_t n;
	int n_columns;
};

static void put_broker(struct writer *, const struct metrics_source *);
static void put_cluster(struct writer *, const struct metrics_source *);
static void put_partitions(struct writer *, const struct metrics_source *);
static void put_dirs(struct writer *, const struct dirs *);
static void put_requests(struct writer *, const struct broker *);
static void put_times(struct writer *, const struct broker *, int api);
static void put_authentications(struct writer *, const struct broker *);
static void put_txns(struct writer *, const struct broker *);
static void put_topics(struct writer *, const struct broker *);
static void put_users(struct writer *, const struct broker *);
static void add_row(void *arg, struct str name, const int64_t *v);
static void sort_rows(struct rows *);
static int by_name(const void *, const void *);

#define TOPIC_METRIC(name) "kafka_server_brokertopicmetrics_" name "_total"
static const struct {
	const char *name, *help;
} counts[TOPIC_COUNTS] = {
	[COUNT_BYTES_IN] = { TOPIC_METRIC("bytesin"), "Bytes appended by producers." },
	[COUNT_RECORDS_IN] = { TOPIC_METRIC("messagesin"), "Records appended by producers." },
	[COUNT_BYTES_OUT] = { TOPIC_METRIC("bytesout"), "Bytes read by consumers." },
	[COUNT_COPIED_IN] = { TOPIC_METRIC("replicationbytesin"), "Bytes copied from leaders." },
	[COUNT_COPIED_OUT] = { TOPIC_METRIC("replicationbytesout"), "Bytes sent to followers." },
	[COUNT_ASKED_IN] = { TOPIC_METRIC("totalproducerequests"), "Batches that producers sent." },
	[COUNT_REFUSED_IN] = { TOPIC_METRIC("failedproducerequests"),
			       "Batches that were rejected." },
	[COUNT_ASKED_OUT] = { TOPIC_METRIC("totalfetchrequests"),
			      "Reads of a partition, by consumers and followers." },
	[COUNT_REFUSED_OUT] = { TOPIC_METRIC("failedfetchrequests"),
				"Partition reads that were rejected." },
};

void metrics_write(struct writer *w, const struct metrics_source *s)
{
	put_broker(w, s);
	put_cluster(w, s);
	put_partitions(w, s);
	put_dirs(w, s->broker->dirs);
	put_requests(w, s->broker);
	metrics_write_request_parts(w, s->broker);
	put_authentications(w, s->broker);
	put_txns(w, s->broker);
	put_users(w, s->broker);
	put_topics(w, s->broker);
}

const char *metrics_why_not_serving(const struct metrics_source *s)
{
	const struct image_broker *b =
		s->image ? image_broker(s->image, s->broker->conf->node_id) : NULL;

	if (!s->image)
		return "no controller has answered yet";
	if (!b || !uuid_eq(b->incarnation, s->broker->incarnation))
		return "this broker is not registered yet";
	if (b->in_controlled_shutdown)
		return "this broker is shutting down";
	if (atomic_load(&s->broker->is_isolated))
		return "this broker is cut off from the controllers and the other brokers";
	return b->is_fenced ? "the controllers keep this broker out of service: it is catching up, "
			      "or was fenced; weir brokers list says which"
			    : NULL;
}

/* What is being moved here, has no leader or lies on a failed disk does not come by waiting. */
int32_t metrics_behind(const struct metrics_source *s)
{
	int32_t self = s->broker->conf->node_id, n = 0;

	for (int32_t i = 0; i < s->image->n_topics; i++)
		for (int32_t k = 0; k < image_topic_at(s->image, i)->n_partitions; k++) {
			const struct image_partition *p =
				image_partition(image_topic_at(s->image, i), k);

			n += image_ids_has(&p->replicas, self) && !image_ids_has(&p->isr, self) &&
			     p->leader >= 0 && !image_ids_has(&p->adding, self) &&
			     !image_ids_has(&p->offline, self);
		}
	return n;
}

/* ---- the broker, and the cluster ------------------------------------------------------------- */

static void put_broker(struct writer *w, const struct metrics_source *s)
{
	const struct broker *b = s->broker;
	const struct peer_addr *at = &b->conf->listener[0].advertised;
	char address[300];
	int64_t connections = 0;

	for (int i = 0; i < b->n_shards; i++)
		connections += metric_read(&b->shards[i]->counts.connections);
	snprintf(address, sizeof(address), "%s:%d", at->host, at->port);
	prom_family(w, "kafka_broker_info", "gauge",
		    "The address that this broker advertises to clients.");
	prom_sample(w, "kafka_broker_info",
		    PROM_LABELS({ .name = "id", .number = b->conf->node_id },
				{ .name = "address", .text = str_of(address) }),
		    1);
	prom_family(w, "weir_build_info", "gauge", "The software that this broker runs.");
	prom_sample(w, "weir_build_info",
		    PROM_LABELS({ .name = "role", .text = STR("broker") },
				{ .name = "node_id", .number = b->conf->node_id },
				{ .name = "version", .text = STR(WEIR_VERSION) }),
		    1);
	prom_one(w, "weir_ready", "gauge", "1 while this broker is in service.",
		 metrics_why_not_serving(s) == NULL);
	prom_one(w, "kafka_server_socket_server_metrics_connection_count", "gauge",
		 "Connections of clients and brokers.", connections);
	prom_one(w, "weir_balancer_copy_limit_bytes_per_second", "gauge",
		 "The adaptive limit on the balancer's copies to, from and within this broker.",
		 copy_pacing_get_limit(b->copy_pacing));
}

static bool speaks_for_all(const struct metrics_source *s)
{
	const struct image *im = s->image;

	for (int32_t i = 0; im && i < im->n_brokers; i++)
		if (image_broker_active(im, im->brokers[i]->id))
			return im->brokers[i]->id == s->broker->conf->node_id;
	return false;
}

static void put_cluster(struct writer *w, const struct metrics_source *s)
{
	const struct image *im = s->image;
	int32_t n = 0;

	if (!speaks_for_all(s))
		return;
	for (int32_t i = 0; i < im->n_brokers; i++)
		n += image_broker_active(im, im->brokers[i]->id);
	prom_one(w, "kafka_brokers", "gauge", "Brokers in service.", n);
	prom_family(w, "kafka_topic_partitions", "gauge", "Partitions of each topic.");
	for (int32_t i = 0; i < im->n_topics; i++)
		prom_sample(w, "kafka_topic_partitions", L_TOPIC(image_topic_at(im, i)->name),
			    image_topic_at(im, i)->n_partitions);
}

static void put_partitions(struct writer *w, const struct metrics_source *s)
{
	int32_t self = s->broker->conf->node_id, here = 0, lost = 0, leaderless = 0;
	const struct image *im = s->image;
	struct census led = { 0 };

	for (int32_t i = 0; im && i < im->n_topics; i++) {
		int32_t min_isr = census_min_isr(im, image_topic_at(im, i));

		for (int32_t j = 0; j < image_topic_at(im, i)->n_partitions; j++) {
			const struct image_partition *p = image_partition(image_topic_at(im, i), j);

			if (!image_ids_has(&p->replicas, self))
				continue;
			here++;
			lost += image_ids_has(&p->offline, self);
			leaderless += p->leader < 0;
			if (p->leader == self)
				census_add(&led, p, min_isr);
		}
	}
#define REPLICAS(name) "kafka_server_replicamanager_" name
	prom_one(w, REPLICAS("partitioncount"), "gauge",
		 "Partitions with a replica on this broker.", here);
	prom_one(w, REPLICAS("leadercount"), "gauge", "Partitions that this broker leads.",
		 led.partitions);
	prom_one(w, REPLICAS("underreplicatedpartitions"), "gauge",
		 "Partitions that this broker leads and that have a replica out of sync, other "
		 "than one that a move adds.",
		 led.under_replicated - led.copying);
	prom_one(w, REPLICAS("underminisrpartitioncount"), "gauge",
		 "Partitions that this broker leads and whose ISR is below min.insync.replicas.",
		 led.under_min);
	prom_one(w, REPLICAS("atminisrpartitioncount"), "gauge",
		 "Partitions that this broker leads and whose ISR is exactly at "
		 "min.insync.replicas.",
		 led.at_min);
	prom_one(w, REPLICAS("offlinereplicacount"), "gauge",
		 "Replicas on this broker whose disk failed.", lost);
	prom_one(w, "weir_partitions_without_leader", "gauge",
		 "Partitions with a replica on this broker that have no leader.", leaderless);
}

/* ---- log directories ------------------------------------------------------------------------- */

static void put_dir(struct writer *w, const char *name, const struct dir *d, int64_t v)
{
	prom_sample(w, name, PROM_LABELS({ .name = "dir", .text = str_of(d->path) }), v);
}

static void put_dirs(struct writer *w, const struct dirs *d)
{
	int offline = 0;

	for (int i = 0; i < d->n; i++)
		offline += atomic_load(&d->v[i].offline);
	prom_one(w, "kafka_log_logmanager_offlinelogdirectorycount", "gauge",
		 "Log directories whose disk failed.", offline);
	prom_family(w, "weir_log_dir_online", "gauge", "0 once the directory's disk has failed.");
	for (int i = 0; i < d->n; i++)
		put_dir(w, "weir_log_dir_online", &d->v[i], !atomic_load(&d->v[i].offline));
	prom_family(w, "weir_log_dir_full", "gauge",
		    "1 while produces to the directory are refused.");
	for (int i = 0; i < d->n; i++)
		put_dir(w, "weir_log_dir_full", &d->v[i], atomic_load(&d->v[i].is_full));
	prom_family(w, "weir_log_dir_free_bytes", "gauge", "Free space on the directory's disk.");
	for (int i = 0; i < d->n; i++)
		if (atomic_load(&d->v[i].total_bytes) > 0)
			put_dir(w, "weir_log_dir_free_bytes", &d->v[i],
				atomic_load(&d->v[i].free_bytes));
	prom_family(w, "weir_log_dir_size_bytes", "gauge", "Size of the directory's disk.");
	for (int i = 0; i < d->n; i++)
		if (atomic_load(&d->v[i].total_bytes) > 0)
			put_dir(w, "weir_log_dir_size_bytes", &d->v[i],
				atomic_load(&d->v[i].total_bytes));
}

/* ---- requests -------------------------------------------------------------------------------- */

static void put_requests(struct writer *w, const struct broker *b)
{
	struct prom_times commits = { 0 };

	for (int i = 0; i < b->n_shards; i++)
		prom_times_add(&commits, &b->shards[i]->counts.commits);
	prom_family(w, "weir_commit_seconds", "histogram",
		    "Time from an append with acks=all until every in-sync follower has it.");
	prom_histogram(w, "weir_commit_seconds", NULL, &commits);
	prom_family(w, "weir_request_seconds", "histogram",
		    "Time from a request's last byte to its response, including the wait of a long "
		    "poll.");
	for (int i = 0; i < KAFKA_APIS; i++)
		put_times(w, b, i);
}

/* Only what was ever asked. */
static void put_times(struct writer *w, const struct broker *b, int api)
{
	struct prom_label label = { .name = "api", .text = str_of(kafka_apis[api].name) };
	struct prom_times t = { 0 };

	for (int i = 0; i < b->n_shards; i++)
		prom_times_add(&t, &b->shards[i]->counts.requests[api]);
	if (t.count > 0)
		prom_histogram(w, "weir_request_seconds", &label, &t);
}

/* ---- authentication and transactions --------------------------------------------------------- */

#define SUM_COUNTS(b, field) sum_counts(b, offsetof(struct counts, field))
static int64_t sum_counts(const struct broker *b, size_t at)
{
	int64_t sum = 0;

	for (int i = 0; i < b->n_shards; i++)
		sum += metric_read((const void *)((const char *)&b->shards[i]->counts + at));
	return sum;
}

static void put_authentications(struct writer *w, const struct broker *b)
{
	prom_one(w, "kafka_server_socket_server_metrics_successful_authentication_total", "counter",
		 "Successful SASL authentications.", SUM_COUNTS(b, authn_successes));
	prom_one(w, "kafka_server_socket_server_metrics_failed_authentication_total", "counter",
		 "Rejected credentials: by SASL, and at this port.", SUM_COUNTS(b, authn_failures));
}

static void put_txns(struct writer *w, const struct broker *b)
{
	const char *ended = "weir_transactions_total", *oldest = "weir_transaction_oldest_seconds";

	prom_family(w, ended, "counter", "Transactions that this broker's coordinators completed.");
	prom_sample(w, ended, PROM_LABELS({ .name = "result", .text = STR("commit") }),
		    SUM_COUNTS(b, txns_committed));
	prom_sample(w, ended, PROM_LABELS({ .name = "result", .text = STR("abort") }),
		    SUM_COUNTS(b, txns_aborted));
	prom_one(w, "weir_transactions_timed_out_total", "counter",
		 "Transactions aborted because their timeout had passed.",
		 SUM_COUNTS(b, txns_timed_out));
	if (!b->client_report)
		return;
	prom_one(w, "weir_transactions_open", "gauge",
		 "Open transactions that this broker coordinates.",
		 atomic_load(&b->client_report->open_txns));
	prom_family(w, oldest, "gauge", "Age of the oldest open transaction; 0 if none is open.");
	prom_seconds(w, oldest, (struct prom_labels){ 0 },
		     atomic_load(&b->client_report->oldest_txn_ms) * 1000);
}

/* ---- topics ---------------------------------------------------------------------------------- */

static void read_rows(struct rows *t, const struct broker *b, bool of_topics)
{
	*t = (struct rows){ .n_columns = of_topics ? (int)TOPIC_COUNTS : (int)USER_COUNTS };
	arena_init(&t->arena, ROWS_BYTES_MAX);
	strmap_init(&t->by_name, 1);
	for (int i = 0; i < b->n_shards; i++) {
		struct counts *c = &b->shards[i]->counts;

		metric_table_read(of_topics ? &c->topics : &c->users, add_row, t);
	}
	sort_rows(t);
}

static void rows_fini(struct rows *t)
{
	strmap_fini(&t->by_name);
	arena_fini(&t->arena);
}

/* As Kafka has it: a sample for each topic, and one without that label for all, those that were
 * deleted included. */
static void put_topics(struct writer *w, const struct broker *b)
{
	struct rows t;

	read_rows(&t, b, true);
	for (int c = 0; c < TOPIC_COUNTS; c++) {
		int64_t sum = 0;

		for (int i = 0; i < b->n_shards; i++)
			sum += metric_read(&b->shards[i]->counts.sums[c]);
		prom_one(w, counts[c].name, "counter", counts[c].help, sum);
		for (size_t i = 0; i < t.n; i++)
			prom_sample(w, counts[c].name, L_TOPIC(t.sorted[i]->name),
				    t.sorted[i]->v[c]);
	}
	rows_fini(&t);
}

/* Only who was ever held back: clients are many. */
static void put_users(struct writer *w, const struct broker *b)
{
	const char *name = "weir_client_throttled_seconds_total";
	struct rows t;

	read_rows(&t, b, false);
	prom_family(w, name, "counter",
		    "Time for which quotas throttled the connections of a connected client.");
	for (size_t i = 0; i < t.n; i++) {
		struct str client = t.sorted[i]->name, principal;

		if (t.sorted[i]->v[USED_PAUSE_MS] == 0 || !str_cut(&client, '\0', &principal))
			continue;
		if (str_null(client))
			client = STR("");
		prom_seconds(w, name,
			     PROM_LABELS({ .name = "principal", .text = principal },
					 { .name = "client_id", .text = client }),
			     t.sorted[i]->v[USED_PAUSE_MS] * 1000);
	}
	rows_fini(&t);
}

static void add_row(void *arg, struct str name, const int64_t *v)
{
	struct rows *t = arg;
	struct row *one = strmap_find(&t->by_name, name);

	if (!one) {
		one = arena_must(&t->arena, sizeof(*one));
		one->name = arena_str(&t->arena, name);
		strmap_put(&t->by_name, one->name, one);
		t->n++;
	}
	for (int c = 0; c < t->n_columns; c++)
		one->v[c] += v[c];
}

static void sort_rows(struct rows *t)
{
	size_t n = 0;

	t->sorted = arena_must(&t->arena, (t->n + 1) * sizeof(*t->sorted));
	STRMAP_FOR (slot, &t->by_name)
		t->sorted[n++] = slot->value;
	qsort(t->sorted, n, sizeof(*t->sorted), by_name);
}

static int by_name(const void *a, const void *b)
{
	return str_cmp((*(struct row *const *)a)->name, (*(struct row *const *)b)->name);
}
