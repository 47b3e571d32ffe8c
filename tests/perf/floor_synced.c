/* floor_synced.c - what this machine charges for acknowledgements from three disks.
 *
 *   floor_synced DIR PARTITIONS MILLISECONDS SYNCS(0|1)
 *
 * A client keeps one record in flight in each partition, on a connection of its own.  Three bare
 * processes each lead a third of the partitions and follow the others.  A leader pushes records
 * to both followers without waiting for anything.  Every replica appends to the partition's file.
 * With SYNCS, one thread per process also writes all that has arrived to a preallocated journal,
 * with one fdatasync.  The files stay in DIR.  Prints p50_us and records_s. */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/perf/lib/args.h"
#include "tests/perf/lib/bare.h"

#define USAGE "floor_synced DIR PARTITIONS MILLISECONDS SYNCS(0|1)"
enum { NODES = 3, PARTITIONS_MAX = 64, RECORD_BYTES = 1100, SAMPLES_MAX = 1 << 20 };
enum { BLOCK = 4096, JOURNAL_BYTES = 32 << 20, FILES_PER_NODE = PARTITIONS_MAX + 1 };
/* What an epoll event is for; a lower number is the client of that partition. */
enum { FROM_LEADER = PARTITIONS_MAX, FROM_FOLLOWER = FROM_LEADER + NODES, SYNCED = 100 };

struct record {
	uint8_t partition, rest[RECORD_BYTES - 1];
};
struct records {
	int n;
	struct record v[PARTITIONS_MAX];
};
struct replica {
	int file;
	int64_t end;
	int64_t number; /* of its record in flight, in the journal; 0: none */
	int n_copies;   /* that followers have confirmed */
};
struct node {
	int id, epoll, journal, synced_event;
	struct replica replicas[PARTITIONS_MAX];
	struct records fresh; /* from clients, in this turn */
	int64_t n_appended;
	_Atomic int64_t n_synced;
	pthread_mutex_t lock;
	pthread_cond_t has_work;
	struct records unsynced;
};

static int n_partitions;
static bool syncs;
static int clients[PARTITIONS_MAX][2];
static int links[NODES][NODES][2]; /* by leader and follower; the leader's end first */

static void watch_descriptor(int epoll, int fd, int meaning)
{
	struct epoll_event e = { .events = EPOLLIN, .data.u32 = (uint32_t)meaning };

	if (epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &e))
		bare_report_errno("epoll_ctl");
}

static void *write_journal(void *arg)
{
	static uint8_t frame[sizeof(struct records) + BLOCK];
	struct node *n = arg;

	for (int64_t at = 0;;) {
		pthread_mutex_lock(&n->lock);
		while (n->unsynced.n == 0)
			pthread_cond_wait(&n->has_work, &n->lock);
		size_t count = (size_t)n->unsynced.n, bytes = count * RECORD_BYTES;

		memcpy(frame, n->unsynced.v, bytes);
		n->unsynced.n = 0;
		pthread_mutex_unlock(&n->lock);
		at = at + (int64_t)sizeof(frame) > JOURNAL_BYTES ? 0 : at;
		at = bare_write_at(n->journal, frame, (bytes + BLOCK - 1) / BLOCK * BLOCK, at);
		if (fdatasync(n->journal))
			bare_report_errno("fdatasync");
		atomic_fetch_add(&n->n_synced, (int64_t)count);
		eventfd_write(n->synced_event, 1);
	}
	return NULL;
}

static void start_journal(struct node *n, const char *dir)
{
	uint8_t *zeros = mem_alloc(JOURNAL_BYTES);
	pthread_t thread;

	n->journal = bare_create_file(dir, n->id * FILES_PER_NODE + PARTITIONS_MAX);
	bare_write_at(n->journal, zeros, JOURNAL_BYTES, 0);
	mem_free(zeros);
	n->synced_event = eventfd(0, 0);
	if (fdatasync(n->journal) || posix_fadvise(n->journal, 0, 0, POSIX_FADV_DONTNEED) ||
	    pthread_create(&thread, NULL, write_journal, n))
		bare_report_errno("journal");
	watch_descriptor(n->epoll, n->synced_event, SYNCED);
}

static void append_record(struct node *n, const struct record *record)
{
	struct replica *r = &n->replicas[record->partition];

	r->end = bare_write_at(r->file, record, RECORD_BYTES, r->end);
	r->number = ++n->n_appended;
	if (!syncs) {
		atomic_store(&n->n_synced, n->n_appended);
		return;
	}
	pthread_mutex_lock(&n->lock);
	n->unsynced.v[n->unsynced.n++] = *record;
	pthread_mutex_unlock(&n->lock);
}

/* Returns how many whole records have come. */
static int receive_records(int fd, struct record *to, int max)
{
	ssize_t got = recv(fd, to, (size_t)max * RECORD_BYTES, 0);
	size_t rest = (RECORD_BYTES - (size_t)got % RECORD_BYTES) % RECORD_BYTES;

	if (got <= 0 || !bare_receive_all(fd, (uint8_t *)to + got, rest))
		bare_report_errno("recv");
	return (int)(((size_t)got + rest) / RECORD_BYTES);
}

static void handle_event(struct node *n, int meaning)
{
	static struct record got[PARTITIONS_MAX];
	uint8_t confirmed[PARTITIONS_MAX];
	eventfd_t count;

	if (meaning == SYNCED) {
		eventfd_read(n->synced_event, &count);
	} else if (meaning >= FROM_FOLLOWER) {
		ssize_t k = recv(links[n->id][meaning - FROM_FOLLOWER][0], confirmed,
				 sizeof(confirmed), 0);

		while (k > 0)
			n->replicas[confirmed[--k]].n_copies++;
	} else if (meaning >= FROM_LEADER) {
		int k = receive_records(links[meaning - FROM_LEADER][n->id][1], got,
					PARTITIONS_MAX);

		for (int i = 0; i < k; i++)
			append_record(n, &got[i]);
	} else {
		receive_records(clients[meaning][1], &n->fresh.v[n->fresh.n], 1);
		append_record(n, &n->fresh.v[n->fresh.n++]);
	}
}

/* A confirmation is one byte: the partition. */
static void confirm_records(struct node *n, int leader)
{
	int64_t n_synced = atomic_load(&n->n_synced);
	uint8_t confirmed[PARTITIONS_MAX];
	size_t k = 0;

	for (int p = leader; p < n_partitions; p += NODES) {
		struct replica *r = &n->replicas[p];

		if (r->number == 0 || r->number > n_synced ||
		    (leader == n->id && r->n_copies < NODES - 1))
			continue;
		r->number = r->n_copies = 0;
		confirmed[k++] = (uint8_t)p;
	}
	if (leader != n->id)
		bare_send_all(links[leader][n->id][1], confirmed, k);
	for (size_t i = 0; leader == n->id && i < k; i++)
		bare_send_all(clients[confirmed[i]][1], &confirmed[i], 1);
}

static no_return void run_node(int id, const char *dir)
{
	static struct node n = { .lock = PTHREAD_MUTEX_INITIALIZER,
				 .has_work = PTHREAD_COND_INITIALIZER };
	struct epoll_event events[PARTITIONS_MAX];

	n.id = id;
	n.epoll = epoll_create1(0);
	if (syncs)
		start_journal(&n, dir);
	for (int p = 0; p < n_partitions; p++)
		n.replicas[p].file = bare_create_file(dir, id * FILES_PER_NODE + p);
	for (int p = id; p < n_partitions; p += NODES)
		watch_descriptor(n.epoll, clients[p][1], p);
	for (int peer = 0; peer < NODES; peer++) {
		watch_descriptor(n.epoll, links[peer][id][1], FROM_LEADER + peer);
		watch_descriptor(n.epoll, links[id][peer][0], FROM_FOLLOWER + peer);
	}
	for (;; n.fresh.n = 0) {
		for (int k = epoll_wait(n.epoll, events, PARTITIONS_MAX, -1), i = 0; i < k; i++)
			handle_event(&n, (int)events[i].data.u32);
		if (atomic_load(&n.n_synced) < n.n_appended)
			pthread_cond_signal(&n.has_work);
		for (int peer = 0; peer < NODES; peer++) {
			if (peer != id)
				bare_send_all(links[id][peer][0], n.fresh.v,
					      (size_t)n.fresh.n * RECORD_BYTES);
			confirm_records(&n, peer);
		}
	}
}

static int64_t send_record(int partition)
{
	struct record record = { .partition = (uint8_t)partition };
	int64_t now_us = bare_read_clock_us();

	bare_send_all(clients[partition][0], &record, RECORD_BYTES);
	return now_us;
}

static int compare_samples(const void *a, const void *b)
{
	return *(const int32_t *)a - *(const int32_t *)b;
}

/* It warms up for as long as it measures.  False: no acknowledgement came. */
static bool run_client(int64_t us)
{
	static int32_t samples[SAMPLES_MAX];
	struct epoll_event events[PARTITIONS_MAX];
	int64_t sent_us[PARTITIONS_MAX], from_us = bare_read_clock_us() + us;
	int epoll = epoll_create1(0), k;
	size_t n = 0;
	uint8_t p;

	for (int i = 0; i < n_partitions; i++) {
		watch_descriptor(epoll, clients[i][0], i);
		sent_us[i] = send_record(i);
	}
	while (bare_read_clock_us() < from_us + us &&
	       (k = epoll_wait(epoll, events, PARTITIONS_MAX, 10000)) > 0)
		for (int i = 0; i < k && bare_receive_all(clients[events[i].data.u32][0], &p, 1);
		     i++) {
			if (sent_us[p] >= from_us && n < SAMPLES_MAX)
				samples[n++] = (int32_t)(bare_read_clock_us() - sent_us[p]);
			sent_us[p] = send_record(p);
		}
	qsort(samples, n, sizeof(*samples), compare_samples);
	printf("p50_us=%d records_s=%.0f\n", samples[n / 2], (double)n * 1e6 / (double)us);
	return n > 0;
}

int main(int argc, char **argv)
{
	pid_t nodes[NODES];

	if (argc != 5)
		args_usage(USAGE);
	n_partitions = args_number(USAGE, argv[2], 1, PARTITIONS_MAX);
	int64_t us = args_number(USAGE, argv[3], 1, 60000) * INT64_C(1000);

	syncs = args_number(USAGE, argv[4], 0, 1);
	for (int p = 0; p < n_partitions; p++)
		bare_connect_pair(clients[p]);
	for (int i = 0; i < NODES * NODES; i++)
		bare_connect_pair(links[i / NODES][i % NODES]);
	for (int id = 0; id < NODES; id++) {
		if ((nodes[id] = fork()) < 0)
			bare_report_errno("fork");
		if (nodes[id] > 0)
			continue;
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		run_node(id, argv[1]);
	}
	bool has_run = run_client(us);

	for (int id = 0; id < NODES; id++) {
		kill(nodes[id], SIGKILL);
		waitpid(nodes[id], NULL, 0);
	}
	return !has_run;
}
