/* floor_cluster.c - one of three nodes that do only the work that acks=all requires, for real
 * clients.  keyed/floor.py connects and starts them.
 *
 * A leader checks a batch's CRC and copies it into a ring.  The ring is both the stream to the two
 * followers and the memory from which consumers are served.  Each turn of the loop has at most one
 * write per partition and one send per connection.  A message between nodes is
 *
 *   i32 size | i64 bytes of the receiver's stream that the sender has written | entries of the ring
 *
 * There is one topic, and no producer state, index, metric, failover or recovery.  Followers check
 * nothing.  A consumer that lags by more than the ring gets OFFSET_OUT_OF_RANGE.
 *
 * Without a pause this is the floor of latency.  A pause after each turn lets more records share
 * the system calls, which gives the floor of CPU time at a higher latency. */
#include "common/base/endian.h"
#include "common/base/list.h"
#include "common/wire/batch.h"
#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "kafka/api_versions.h"
#include "kafka/apis.h"
#include "kafka/fetch.h"
#include "kafka/init_producer_id.h"
#include "kafka/list_offsets.h"
#include "kafka/metadata.h"
#include "kafka/produce.h"
#include "tests/perf/lib/args.h"
#include "tests/perf/lib/bare.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <unistd.h>

#define USAGE "floor_cluster DIR TOPIC PARTITIONS LISTEN_FD PEER_FD PEER_FD PORT PORT PORT PAUSE_US"
#define RING_BYTES (64L << 20)
#define REQUEST_BYTES_MAX (RING_BYTES / 4)
#define INPUT_BYTES (256L << 10)
#define PREALLOCATE_BYTES (256L << 10)
#define TICK_NS 100000000 /* a timeout for each epoll_wait would cost more */

enum { NODES = 3, PEERS = 2, EVENTS_MAX = 256, IOV_BATCH = 64 };
enum { SIZE_BYTES = 4, PEER_HEADER_BYTES = 12, LIST_EARLIEST = -2, SESSION_ID = 1 };

/* A position counts the bytes that the ring has taken since the start. */
struct __attribute__((packed)) entry {
	int64_t previous; /* position of the partition's previous entry, or -1 */
	int64_t end_offset;
	int32_t partition, size;
	uint8_t batch[];
};

struct partition {
	int file, n_unwritten;
	int64_t file_bytes, allocated_bytes, end_offset, high_watermark;
	int64_t last, last_committed; /* positions, or -1 */
	struct list in_unwritten, cursors;
	struct iovec unwritten[IOV_BATCH];
};

/* One partition of a fetch session. */
struct cursor {
	struct list in_partition, in_ready;
	struct link *link;
	int64_t offset;
	int32_t max_bytes;
};

/* A connection, with at most one fetch session. */
struct link {
	int fd;
	bool is_peer, is_blocked;
	uint8_t *input;
	size_t n_input, input_cap;
	struct list outputs, in_active, in_held, in_fetching;
	int64_t acked;             /* a peer's position in our stream */
	int64_t written, reported; /* our position in its stream */
	struct cursor *cursors;
	struct list ready;
	struct request_header fetch;
	int32_t session_id, fetch_max_bytes;
	int64_t fetch_deadline_us;
};

struct output {
	struct list in_link;
	struct iovec bytes;
	struct buf *owner; /* NULL: the bytes are in the ring */
	int64_t position;  /* must be committed before the send */
};

static struct {
	int epoll, listener, ticker;
	int32_t index, ports[NODES], n_partitions;
	struct str topic;
	struct partition *partitions;
	struct link *peers[PEERS];
	uint8_t *ring;
	int64_t head, streamed, committed, n_producers;
	struct list unwritten;              /* partitions */
	struct list active, held, fetching; /* links that may send, await a commit, await records */
	struct arena mem;
	struct bufpool *pool;
} node;

static void enlist_once(struct list *list, struct list *item)
{
	if (list_empty(item))
		list_push_back(list, item);
}

static struct entry *get_entry(int64_t position)
{
	return (struct entry *)(node.ring + position % RING_BYTES);
}

static struct partition *get_led_partition(int32_t index)
{
	ASSERT(index >= 0 && index < node.n_partitions && index % NODES == node.index);
	return &node.partitions[index];
}

/* ---- files ---- */

static void write_partition(struct partition *p)
{
	int64_t n = 0;

	for (int i = 0; i < p->n_unwritten; i++)
		n += (int64_t)p->unwritten[i].iov_len;
	if (p->file_bytes + n > p->allocated_bytes) {
		p->allocated_bytes = 2 * (p->file_bytes + n) + PREALLOCATE_BYTES;
		if (fallocate(p->file, FALLOC_FL_KEEP_SIZE, 0, p->allocated_bytes))
			bare_report_errno("fallocate");
	}
	if (pwritev(p->file, p->unwritten, p->n_unwritten, p->file_bytes) != n)
		bare_report_errno("pwritev");
	p->file_bytes += n;
	p->n_unwritten = 0;
	list_remove(&p->in_unwritten);
}

static void write_partitions(void)
{
	LIST_FOR (p, &node.unwritten, struct partition, in_unwritten)
		write_partition(p);
}

static void queue_write(struct entry *e)
{
	struct partition *p = &node.partitions[e->partition];

	if (p->n_unwritten == IOV_BATCH)
		write_partition(p);
	p->unwritten[p->n_unwritten++] = (struct iovec){ e->batch, (size_t)e->size };
	enlist_once(&node.unwritten, &p->in_unwritten);
}

/* ---- sending ---- */

static void watch_fd(int operation, int fd, uint32_t events, void *tag)
{
	if (epoll_ctl(node.epoll, operation, fd, &(struct epoll_event){ events, { .ptr = tag } }))
		bare_report_errno("epoll_ctl");
}

static void queue_output(struct link *l, struct iovec bytes, struct buf *owner, int64_t position)
{
	struct output *o = mem_grow(NULL, sizeof(*o));

	*o = (struct output){ .bytes = bytes, .owner = owner, .position = position };
	list_push_back(&l->outputs, &o->in_link);
	enlist_once(&node.active, &l->in_active);
}

static void drop_output(struct link *l, size_t n)
{
	LIST_FOR (o, &l->outputs, struct output, in_link) {
		if (n < o->bytes.iov_len) {
			o->bytes.iov_base = (char *)o->bytes.iov_base + n;
			o->bytes.iov_len -= n;
			return;
		}
		n -= o->bytes.iov_len;
		list_remove(&o->in_link);
		buf_put(o->owner);
		mem_free(o);
	}
}

/* After an error the next receive closes the link. */
static void send_outputs(struct link *l)
{
	struct iovec parts[IOV_BATCH] not_zeroed;
	struct msghdr message = { .msg_iov = parts };
	const struct output *next;
	ssize_t n;

	LIST_FOR (o, &l->outputs, struct output, in_link) {
		if (o->position > node.committed || message.msg_iovlen == IOV_BATCH)
			break;
		parts[message.msg_iovlen++] = o->bytes;
	}
	n = message.msg_iovlen ? sendmsg(l->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
	drop_output(l, (size_t)i64_max(n, 0));
	list_remove(&l->in_active);
	next = LIST_FIRST(&l->outputs, struct output, in_link);
	if (l->is_blocked != (next && next->position <= node.committed)) {
		l->is_blocked = !l->is_blocked;
		watch_fd(EPOLL_CTL_MOD, l->fd, l->is_blocked ? EPOLLIN | EPOLLOUT : EPOLLIN, l);
	}
	if (next && !l->is_blocked)
		enlist_once(&node.held, &l->in_held);
}

static void queue_response(struct link *l, const struct request_header *h, const void *response,
			   size_t record_bytes)
{
	struct writer w;
	struct buf *frame;

	writer_init(&w, node.pool, record_bytes + 2048);
	response_begin(&w, h->api_key, h->api_version, h->correlation_id);
	schema_encode(api_find(h->api_key)->response, h->api_version, response, &w);
	frame_end(&w);
	frame = writer_take(&w);
	writer_fini(&w);
	ASSERT(frame);
	queue_output(l, (struct iovec){ frame->at, frame->len }, frame,
		     h->api_key == API_PRODUCE ? node.head : 0);
}

/* ---- replication ---- */

static void stream_to_peer(struct link *l)
{
	size_t n = (size_t)(node.head - node.streamed);
	struct buf *header;

	if (n == 0 && l->reported == l->written)
		return;
	header = buf_new(node.pool, PEER_HEADER_BYTES);
	store_be32(header->at, (uint32_t)(PEER_HEADER_BYTES - SIZE_BYTES + n));
	store_be64(header->at + SIZE_BYTES, (uint64_t)l->written);
	l->reported = l->written;
	queue_output(l, (struct iovec){ header->at, PEER_HEADER_BYTES }, header, 0);
	if (n > 0)
		queue_output(l, (struct iovec){ get_entry(node.streamed), n }, NULL, 0);
	send_outputs(l);
}

static void handle_peer_message(struct link *l, uint8_t *frame, size_t n)
{
	l->acked = (int64_t)load_be64(frame + SIZE_BYTES);
	l->written += (int64_t)n - PEER_HEADER_BYTES;
	for (size_t at = PEER_HEADER_BYTES; at < n;) {
		struct entry *e = (struct entry *)(frame + at);

		queue_write(e);
		at += sizeof(*e) + (size_t)e->size;
	}
}

static void commit_entries(void)
{
	int64_t acked = i64_min(node.peers[0]->acked, node.peers[1]->acked);

	if (node.committed == acked)
		return;
	while (node.committed < acked) {
		const struct entry *e = get_entry(node.committed);
		struct partition *p = &node.partitions[e->partition];

		p->last_committed = node.committed;
		p->high_watermark = e->end_offset;
		node.committed += (int64_t)sizeof(*e) + e->size;
		LIST_FOR (c, &p->cursors, struct cursor, in_partition) {
			enlist_once(&c->link->ready, &c->in_ready);
			enlist_once(&node.active, &c->link->in_active);
		}
	}
	LIST_FOR (l, &node.held, struct link, in_held) {
		list_remove(&l->in_held);
		enlist_once(&node.active, &l->in_active);
	}
}

/* ---- Produce and Fetch ---- */

static enum kerr append_batch(int32_t index, const struct records *records, int64_t *base_offset)
{
	struct partition *p = get_led_partition(index);
	struct entry *e = get_entry(node.head);
	struct batch b;

	if (batch_view(&b, records->at, records->n) != BATCH_OK || b.size != records->n ||
	    !batch_crc_ok(&b))
		return KERR_CORRUPT_MESSAGE;
	*base_offset = p->end_offset;
	p->end_offset += b.n_records;
	*e = (struct entry){ p->last, p->end_offset, index, records->n };
	memcpy(e->batch, b.at, (size_t)b.size);
	store_be64(e->batch, (uint64_t)*base_offset);
	p->last = node.head;
	node.head += (int64_t)sizeof(*e) + b.size;
	ASSERT(node.head - node.committed <= RING_BYTES);
	return KERR_NONE;
}

static void handle_produce(const struct produce_request *in, struct produce_response *out)
{
	struct produce_response_topic *t = schema_new(&produce_response_topic_schema, &node.mem, 1);

	ASSERT(in->n_topic_data == 1);
	out->responses = t;
	out->n_responses = 1;
	t->name = node.topic;
	t->n_partition_responses = in->topic_data->n_partition_data;
	t->partition_responses =
		schema_new(&produce_response_partition_schema, &node.mem, t->n_partition_responses);
	for (int32_t i = 0; i < t->n_partition_responses; i++) {
		const struct produce_request_partition *from = &in->topic_data->partition_data[i];
		struct produce_response_partition *to = &t->partition_responses[i];

		to->index = from->index;
		to->error_code =
			(int16_t)append_batch(from->index, &from->records, &to->base_offset);
	}
}

/* Walks back from the high watermark, which is one step for a consumer that keeps up.  Returns the
 * bytes of records, which may exceed the limit by one batch. */
static int32_t read_partition(const struct cursor *c, struct fetch_response_partition *out)
{
	const struct partition *p = &node.partitions[out->partition_index];
	struct records *first = NULL;
	int32_t n = 0;

	out->high_watermark = out->last_stable_offset = p->high_watermark;
	for (int64_t at = p->last_committed, offset = p->high_watermark; offset > c->offset;) {
		struct records *part = arena_must(&node.mem, sizeof(*part));
		const struct entry *e;

		if (at < i64_max(0, node.head - RING_BYTES)) {
			out->error_code = KERR_OFFSET_OUT_OF_RANGE;
			return 0;
		}
		e = get_entry(at);
		*part = (struct records){ .at = e->batch, .n = e->size, .next = first };
		first = part;
		offset = (int64_t)load_be64(e->batch);
		at = e->previous;
	}
	for (struct records *part = first; part; part = part->next) {
		n += part->n;
		if (n >= c->max_bytes)
			part->next = NULL;
	}
	out->records = first ? *first : (struct records){ 0 };
	return n;
}

static void complete_fetch(struct link *l)
{
	struct fetch_response_topic t = { .topic = node.topic };
	struct fetch_response out = { .session_id = l->session_id, .responses = &t };
	int32_t n_ready = 0, n_bytes = 0;

	for (const struct list *at = l->ready.next; at != &l->ready; at = at->next)
		n_ready++;
	t.partitions = schema_new(&fetch_response_partition_schema, &node.mem, n_ready);
	LIST_FOR (c, &l->ready, struct cursor, in_ready) {
		struct fetch_response_partition *p = &t.partitions[t.n_partitions++];

		p->partition_index = (int32_t)(c - l->cursors);
		n_bytes += read_partition(c, p);
		list_remove(&c->in_ready);
		if (n_bytes >= l->fetch_max_bytes)
			break;
	}
	out.n_responses = n_ready > 0;
	queue_response(l, &l->fetch, &out, (size_t)n_bytes);
	list_remove(&l->in_fetching);
	arena_reset(&node.mem);
}

static void forget_cursor(struct link *l, int32_t index)
{
	struct cursor *c;

	ASSERT(index >= 0 && index < node.n_partitions);
	c = &l->cursors[index];
	if (c->link) {
		list_remove(&c->in_partition);
		list_remove(&c->in_ready);
		c->link = NULL;
	}
}

static void forget_session(struct link *l)
{
	for (int32_t i = node.index; l->cursors && i < node.n_partitions; i += NODES)
		forget_cursor(l, i);
}

static void handle_fetch(struct link *l, const struct request_header *h,
			 const struct fetch_request *in)
{
	const struct fetch_request_forgotten_topic *forgotten = in->forgotten_topics_data;

	if (!l->cursors)
		l->cursors = mem_alloc(sizeof(*l->cursors) * (size_t)node.n_partitions);
	if (in->session_epoch <= 0)
		forget_session(l);
	for (int32_t i = 0; in->n_forgotten_topics_data > 0 && i < forgotten->n_partitions; i++)
		forget_cursor(l, forgotten->partitions[i]);
	for (int32_t i = 0; in->n_topics > 0 && i < in->topics->n_partitions; i++) {
		const struct fetch_request_partition *from = &in->topics->partitions[i];
		struct partition *p = get_led_partition(from->partition);
		struct cursor *c = &l->cursors[from->partition];

		forget_cursor(l, from->partition);
		c->link = l;
		c->offset = from->fetch_offset;
		c->max_bytes = from->partition_max_bytes;
		list_init(&c->in_ready);
		list_push_back(&p->cursors, &c->in_partition);
		if (c->offset < p->high_watermark || in->session_epoch == 0)
			list_push_back(&l->ready, &c->in_ready);
	}
	l->fetch = *h;
	l->session_id = in->session_epoch < 0 ? 0 : SESSION_ID;
	l->fetch_max_bytes = in->max_bytes;
	l->fetch_deadline_us = bare_read_clock_us() + 1000L * in->max_wait_ms;
	enlist_once(&node.fetching, &l->in_fetching);
	enlist_once(&node.active, &l->in_active);
}

static void expire_fetches(void)
{
	int64_t now_us = bare_read_clock_us();
	uint64_t n_ticks;

	if (read(node.ticker, &n_ticks, sizeof(n_ticks)) < 0)
		bare_report_errno("timerfd");
	LIST_FOR (l, &node.fetching, struct link, in_fetching)
		if (l->fetch_deadline_us <= now_us)
			complete_fetch(l);
}

/* ---- the requests with which clients start ---- */

/* The ranges end before the versions that identify topics by id. */
static void list_versions(struct api_versions_response *out)
{
	static struct api_versions_response_api apis[] = {
		{ API_PRODUCE, 3, 12 },  { API_FETCH, 4, 12 },       { API_LIST_OFFSETS, 1, 7 },
		{ API_METADATA, 4, 12 }, { API_API_VERSIONS, 0, 4 }, { API_INIT_PRODUCER_ID, 0, 4 },
	};

	out->api_keys = apis;
	out->n_api_keys = ARRAY_LEN(apis);
}

static void describe_cluster(struct metadata_response *out)
{
	static int32_t ids[NODES] = { 1, 2, 3 };
	struct metadata_response_topic *t =
		schema_new(&metadata_response_topic_schema, &node.mem, 1);

	out->cluster_id = STR("floor");
	out->controller_id = ids[0];
	out->brokers = schema_new(&metadata_response_broker_schema, &node.mem, NODES);
	out->n_brokers = NODES;
	for (int i = 0; i < NODES; i++) {
		out->brokers[i].node_id = ids[i];
		out->brokers[i].host = STR("127.0.0.1");
		out->brokers[i].port = node.ports[i];
	}
	out->topics = t;
	out->n_topics = 1;
	t->name = node.topic;
	t->topic_id.b[0] = 1;
	t->n_partitions = node.n_partitions;
	t->partitions = schema_new(&metadata_response_partition_schema, &node.mem, t->n_partitions);
	for (int32_t i = 0; i < t->n_partitions; i++) {
		struct metadata_response_partition *p = &t->partitions[i];

		p->partition_index = i;
		p->leader_id = ids[i % NODES];
		p->replica_nodes = p->isr_nodes = ids;
		p->n_replica_nodes = p->n_isr_nodes = NODES;
	}
}

static void list_offsets(const struct list_offsets_request *in, struct list_offsets_response *out)
{
	struct list_offsets_response_topic *t =
		schema_new(&list_offsets_response_topic_schema, &node.mem, 1);

	ASSERT(in->n_topics == 1);
	out->topics = t;
	out->n_topics = 1;
	t->name = node.topic;
	t->n_partitions = in->topics->n_partitions;
	t->partitions =
		schema_new(&list_offsets_response_partition_schema, &node.mem, t->n_partitions);
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const struct list_offsets_request_partition *from = &in->topics->partitions[i];
		const struct partition *p = get_led_partition(from->partition_index);

		t->partitions[i].partition_index = from->partition_index;
		t->partitions[i].offset = from->timestamp == LIST_EARLIEST ? 0 : p->high_watermark;
	}
}

static void assign_producer_id(struct init_producer_id_response *out)
{
	out->producer_id = node.n_producers++ * NODES + node.index;
}

/* ---- receiving ---- */

/* Returns false for a request that is malformed or not supported. */
static bool handle_request(struct link *l, const uint8_t *frame, size_t n)
{
	const struct kafka_api *api;
	struct request_header h;
	struct reader r;
	void *in, *out;

	if (!list_empty(&l->in_fetching))
		complete_fetch(l); /* responses keep the order of their requests */
	arena_reset(&node.mem);
	reader_init(&r, frame + SIZE_BYTES, n - SIZE_BYTES);
	if (request_header_decode(&r, &h))
		return false;
	api = api_find(h.api_key);
	in = arena_must(&node.mem, api->request->size);
	out = schema_new(api->response, &node.mem, 1);
	if (schema_decode(api->request, h.api_version, &r, &node.mem, in))
		return false;
	switch (h.api_key) {
	case API_FETCH: handle_fetch(l, &h, in); return true;
	case API_PRODUCE: handle_produce(in, out); break;
	case API_API_VERSIONS: list_versions(out); break;
	case API_METADATA: describe_cluster(out); break;
	case API_LIST_OFFSETS: list_offsets(in, out); break;
	case API_INIT_PRODUCER_ID: assign_producer_id(out); break;
	default: return false;
	}
	queue_response(l, &h, out, 0);
	return true;
}

/* Returns false if the link must be closed. */
static bool receive_frames(struct link *l)
{
	ssize_t got = recv(l->fd, l->input + l->n_input, l->input_cap - l->n_input, MSG_DONTWAIT);
	size_t at = 0, n = 0;

	if (got <= 0)
		return got < 0 && errno == EAGAIN;
	for (l->n_input += (size_t)got; l->n_input - at >= SIZE_BYTES; at += n) {
		n = SIZE_BYTES + (size_t)load_be32(l->input + at);
		if (!l->is_peer && n > REQUEST_BYTES_MAX)
			return false;
		if (n > l->n_input - at)
			break;
		if (l->is_peer)
			handle_peer_message(l, l->input + at, n);
		else if (!handle_request(l, l->input + at, n))
			return false;
	}
	write_partitions(); /* a follower writes straight from the input */
	l->n_input -= at;
	memmove(l->input, l->input + at, l->n_input);
	if (n > l->input_cap) {
		l->input_cap = n + INPUT_BYTES;
		l->input = mem_grow(l->input, l->input_cap);
	}
	return true;
}

static struct link *open_link(int fd, bool is_peer)
{
	struct link *l = mem_alloc(sizeof(*l));

	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)))
		bare_report_errno("open a connection");
	l->fd = fd;
	l->is_peer = is_peer;
	l->input_cap = is_peer ? REQUEST_BYTES_MAX : INPUT_BYTES;
	l->input = mem_grow(NULL, l->input_cap);
	list_init(&l->outputs);
	list_init(&l->in_active);
	list_init(&l->in_held);
	list_init(&l->in_fetching);
	list_init(&l->ready);
	watch_fd(EPOLL_CTL_ADD, fd, EPOLLIN, l);
	return l;
}

static void close_link(struct link *l)
{
	if (l->is_peer)
		exit(0);
	forget_session(l);
	drop_output(l, SIZE_MAX);
	list_remove(&l->in_active);
	list_remove(&l->in_held);
	list_remove(&l->in_fetching);
	close(l->fd);
	mem_free(l->cursors);
	mem_free(l->input);
	mem_free(l);
}

static void serve_link(struct link *l, uint32_t events)
{
	bool may_receive = l->is_peer || node.head - node.committed < RING_BYTES / 2;

	if (events & EPOLLOUT)
		enlist_once(&node.active, &l->in_active);
	if (events != EPOLLOUT && may_receive && !receive_frames(l))
		close_link(l);
}

/* The leader writes last, while its followers write too.  Their acknowledgements are read in a
 * later turn, so a committed batch is in all three files. */
static void finish_turn(void)
{
	for (int i = 0; i < PEERS; i++)
		stream_to_peer(node.peers[i]);
	commit_entries();
	LIST_FOR (l, &node.active, struct link, in_active) {
		if (!list_empty(&l->in_fetching) && !list_empty(&l->ready))
			complete_fetch(l);
		send_outputs(l);
	}
	while (node.streamed < node.head) {
		struct entry *e = get_entry(node.streamed);

		queue_write(e);
		node.streamed += (int64_t)sizeof(*e) + e->size;
	}
	write_partitions();
}

/* ---- start ---- */

/* Maps the same memory twice in a row, so that no entry wraps. */
static uint8_t *map_ring(void)
{
	uint8_t *ring = mmap(NULL, 2 * RING_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	int fd = memfd_create("ring", 0);

	if (ring == MAP_FAILED || fd < 0 || ftruncate(fd, RING_BYTES))
		bare_report_errno("create the ring");
	for (int i = 0; i < 2; i++)
		if (mmap(ring + i * RING_BYTES, RING_BYTES, PROT_READ | PROT_WRITE,
			 MAP_SHARED | MAP_FIXED | MAP_POPULATE, fd, 0) == MAP_FAILED)
			bare_report_errno("map the ring");
	close(fd);
	return ring;
}

static void create_partitions(const char *dir)
{
	node.partitions = mem_alloc(sizeof(*node.partitions) * (size_t)node.n_partitions);
	for (int32_t i = 0; i < node.n_partitions; i++) {
		struct partition *p = &node.partitions[i];

		p->file = bare_create_file(dir, i);
		p->last = p->last_committed = -1;
		list_init(&p->in_unwritten);
		list_init(&p->cursors);
	}
}

static void start_node(char **argv)
{
	struct itimerspec tick = { { 0, TICK_NS }, { 0, TICK_NS } };
	struct sockaddr_in own = { 0 };

	node.topic = str_of(argv[2]);
	node.n_partitions = args_number(USAGE, argv[3], 1, 100000);
	node.listener = args_number(USAGE, argv[4], 0, INT32_MAX);
	node.epoll = epoll_create1(0);
	node.ticker = timerfd_create(CLOCK_MONOTONIC, 0);
	if (timerfd_settime(node.ticker, 0, &tick, NULL) ||
	    getsockname(node.listener, (struct sockaddr *)&own, &(socklen_t){ sizeof(own) }))
		bare_report_errno("start");
	watch_fd(EPOLL_CTL_ADD, node.listener, EPOLLIN, &node.listener);
	watch_fd(EPOLL_CTL_ADD, node.ticker, EPOLLIN, &node.ticker);
	for (int i = 0; i < PEERS; i++)
		node.peers[i] = open_link(args_number(USAGE, argv[5 + i], 0, INT32_MAX), true);
	for (int i = 0; i < NODES; i++) {
		node.ports[i] = args_number(USAGE, argv[5 + PEERS + i], 1, UINT16_MAX);
		if (node.ports[i] == ntohs(own.sin_port))
			node.index = i;
	}
	list_init(&node.unwritten);
	list_init(&node.active);
	list_init(&node.held);
	list_init(&node.fetching);
	arena_init(&node.mem, RING_BYTES);
	node.pool = bufpool_new(RING_BYTES);
	node.ring = map_ring();
	create_partitions(argv[1]);
}

int main(int argc, char **argv)
{
	static struct epoll_event events[EVENTS_MAX];
	int32_t pause_us;

	if (argc != 6 + PEERS + NODES)
		args_usage(USAGE);
	pause_us = args_number(USAGE, argv[argc - 1], 0, 999999);
	start_node(argv);
	for (;;) { /* until a peer's connection closes */
		int n = epoll_wait(node.epoll, events, EVENTS_MAX, -1);

		for (int i = 0; i < n; i++) {
			void *tag = events[i].data.ptr;

			if (tag == &node.listener)
				open_link(accept(node.listener, NULL, NULL), false);
			else if (tag == &node.ticker)
				expire_fetches();
			else
				serve_link(tag, events[i].events);
		}
		finish_turn();
		if (pause_us > 0)
			usleep((useconds_t)pause_us);
	}
}
