/* dead_letters.c - one queue for each share partition with unwritten dead letters.
 *
 *   WAITING -> READING the originals, if they are copied -> SENDING one batch -> WAITING
 *
 * A queue holds records only during an attempt, and builds its batch anew for a retry.  So a topic
 * that cannot be written costs no memory, and a change of the group's configs applies at once. */
#include "broker/share/dead_letters.h"

#include "broker/coord/connections.h"
#include "broker/log/lookup.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/append.h"
#include "broker/shard/serve/replay.h"
#include "broker/shard/tasks/dead_letter_faults.h"
#include "broker/shard/tier/remote_read.h"
#include "broker/share/dead_letter_batch.h"
#include "broker/share/dead_letter_target.h"
#include "common/base/log.h"
#include "kafka/apis.h"
#include "kafka/produce.h"

#define PRODUCE_VERSION 13
#define PRODUCE_MS 30000 /* longer than an ISR takes to shrink, so that few are written twice */
#define SILENCE_MS (PRODUCE_MS + 5000)
#define PAUSE_MIN_MS 20
#define PAUSE_MAX_MS 1000
#define REPORT_AFTER_MS 5000 /* a change of leader is over before health hears of it */
#define LETTERS_MAX 2000     /* of one batch */
#define BATCH_BYTES_MAX (1 << 20)
#define GAP_MAX 1000 /* offsets that a read passes on its way to the next dead letter */
#define READ_BYTES ((size_t)4 << 20)      /* what a read counts as */
#define HELD_BYTES_MAX ((size_t)32 << 20) /* of a shard's queues, beyond which none starts */
#define GROUP_SHOWN_BYTES 100

#define TOO_LARGE "The record is too large for this topic."
#define DELETED "The record no longer exists."
#define DAMAGED "The record cannot be read."

enum queue_stage { QUEUE_WAITING, QUEUE_READING, QUEUE_SENDING };

struct dead_letter_pending {
	struct list node;
	struct dead_letter_op *op;
	struct letter_queue *queue; /* NULL: it is finished, and its `done` is next */
	int64_t next;               /* the first offset whose dead letter is not committed */
	int64_t batch_end;          /* the first offset that the queue's batch does not cover */
	int32_t n_in_batch;
};
struct letter_queue {
	struct list node;
	struct dead_letters *all;
	struct partition *source; /* NULL: all was cancelled while a shard has the batch */
	struct str group;
	struct list pendings;               /* by offset */
	struct dead_letter_pending *cursor; /* the next one to add to the batch */
	enum queue_stage stage;
	struct timer timer;
	struct dead_letter_target target;
	struct dead_letter_batch batch;
	size_t held_bytes;
	struct replay *replay;
	bool reads_one_batch; /* after damage was met, so that other records keep their copies */
	int64_t read_end;     /* of such a read; else 0 */
	int64_t log_end;      /* when the read began: later records wait for the next read */
	bool is_local;
	struct append_call append;
	struct append_op append_op;
	struct peer_call produce;
	int32_t letters_max;  /* lower after a batch was too large */
	int64_t last_offset;  /* in the batch */
	int64_t large_offset; /* its copy was refused alone; -1: none */
	int32_t pause_ms;
	int64_t progress_ms; /* when the queue began, or last committed a batch */
	struct dead_letter_fault *fault;
	char text[];
};
struct dead_letters {
	struct shard *shard;
	struct list queues;
	struct connections *connections;
	struct topic_creation creation;
	size_t held_bytes;
};

static void on_timer(void *arg);

/* ---- queues ---------------------------------------------------------------------------------- */

static struct env *get_env(const struct letter_queue *q)
{
	return q->all->shard->env;
}

static struct dead_letter_pending *get_pending(const struct letter_queue *q, struct list *node)
{
	return node == &q->pendings ? NULL : CONTAINER_OF(node, struct dead_letter_pending, node);
}

static void hold_bytes(struct letter_queue *q, size_t bytes)
{
	q->all->held_bytes = q->all->held_bytes - q->held_bytes + bytes;
	q->held_bytes = bytes;
}

static void cancel_read(struct letter_queue *q)
{
	if (q->replay)
		replay_cancel(q->replay);
	q->replay = NULL;
}

/* No shard may have the batch. */
static void end_attempt(struct letter_queue *q, int64_t pause_ms)
{
	cancel_read(q);
	peer_cancel(&q->produce);
	dead_letter_batch_fini(&q->batch);
	dead_letter_batch_init(&q->batch);
	hold_bytes(q, 0);
	q->stage = QUEUE_WAITING;
	timer_after_ms(get_env(q), &q->timer, pause_ms);
}

static void clear_fault(struct letter_queue *q)
{
	(void)dead_letter_faults_set(q->all->shard->broker->dead_letter_faults, &q->fault, NULL);
}

static void free_queue(struct letter_queue *q)
{
	end_attempt(q, 0);
	timer_clear(get_env(q), &q->timer);
	clear_fault(q);
	list_remove(&q->node);
	mem_free(q);
}

static struct letter_queue *open_queue(struct partition *source, struct str group)
{
	struct dead_letters *all = source->shard->dead_letters;
	struct letter_queue *q;

	LIST_FOR (have, &all->queues, struct letter_queue, node)
		if (have->source == source && str_eq(have->group, group))
			return have;
	q = mem_alloc(sizeof(*q) + group.n);
	q->all = all;
	q->source = source;
	q->group = (struct str){ memcpy(q->text, group.at, group.n), group.n };
	q->letters_max = LETTERS_MAX;
	q->large_offset = -1;
	q->progress_ms = env_mono_ms(get_env(q));
	list_init(&q->pendings);
	list_push_back(&all->queues, &q->node);
	dead_letter_batch_init(&q->batch);
	timer_init(&q->timer, on_timer, q);
	timer_after_ms(get_env(q), &q->timer, 0);
	return q;
}

void dead_letters_write(struct dead_letter_op *op)
{
	struct letter_queue *q = open_queue(op->source, op->group);
	struct dead_letter_pending *p = op->pending = mem_alloc(sizeof(*p));
	struct list *before = q->pendings.prev;

	*p = (struct dead_letter_pending){
		.op = op, .queue = q, .next = op->first, .batch_end = op->first
	};
	op->n_written = 0;
	while (before != &q->pendings && get_pending(q, before)->next > p->next)
		before = before->prev;
	list_insert_before(before->next, &p->node);
}

void dead_letters_cancel(struct dead_letter_op *op)
{
	struct dead_letter_pending *p = op->pending;
	struct letter_queue *q = p ? p->queue : NULL;

	if (!p)
		return;
	op->pending = NULL;
	list_remove(&p->node);
	mem_free(p);
	if (!q)
		return;
	if (q->stage == QUEUE_READING)
		end_attempt(q, 0);
	if (!list_empty(&q->pendings))
		return;
	if (q->stage != QUEUE_SENDING || !q->is_local) {
		free_queue(q);
		return;
	}
	q->source = NULL;
	clear_fault(q);
	timer_clear(get_env(q), &q->timer);
}

/* Ends the attempt.  The queue may be gone afterwards. */
static void complete_ops(struct letter_queue *q, bool completes_all)
{
	struct dead_letter_pending *p;
	struct list finished;

	list_init(&finished);
	LIST_FOR (each, &q->pendings, struct dead_letter_pending, node) {
		if (!completes_all && each->next <= each->op->last)
			continue;
		each->queue = NULL;
		list_remove(&each->node);
		list_push_back(&finished, &each->node);
	}
	if (list_empty(&q->pendings))
		free_queue(q);
	else
		end_attempt(q, 0);
	while ((p = LIST_FIRST(&finished, struct dead_letter_pending, node))) {
		struct dead_letter_op *op = p->op;

		dead_letters_cancel(op);
		op->done(op);
	}
}

/* ---- results --------------------------------------------------------------------------------- */

static void report_fault(struct letter_queue *q, const char *why)
{
	const struct broker *b = q->all->shard->broker;
	bool is_first = !q->fault;
	char sentence[DEAD_LETTER_FAULT_BYTES];
	struct text t;

	text_init(&t, sentence, sizeof(sentence));
	text_printf(&t, "broker %d: dead letters of share group ", b->conf->node_id);
	text_shown(&t, (struct str){ q->group.at, size_min(q->group.n, GROUP_SHOWN_BYTES) });
	text_printf(&t, " wait for topic %s; %s", q->target.topic, why);
	if (dead_letter_faults_set(b->dead_letter_faults, &q->fault, sentence) && is_first)
		log_warn("share", "dead letters cannot be written; the broker retries",
			 F_STR("group", q->group), F_Z("topic", q->target.topic), F_Z("why", why));
}

static void retry_later(struct letter_queue *q, bool is_lasting, const char *why)
{
	if (is_lasting || q->fault || env_mono_ms(get_env(q)) - q->progress_ms >= REPORT_AFTER_MS)
		report_fault(q, why);
	q->pause_ms = i32_min(i32_max(2 * q->pause_ms, PAUSE_MIN_MS), PAUSE_MAX_MS);
	end_attempt(q, q->pause_ms);
}

static void commit_batch(struct letter_queue *q)
{
	LIST_FOR (p, &q->pendings, struct dead_letter_pending, node) {
		if (p->next <= q->large_offset && q->large_offset < p->batch_end)
			log_warn("share",
				 "a record is too large for the dead-letter topic, so its dead "
				 "letter has only its position; raise max.message.bytes",
				 F_Z("topic", q->target.topic), F_Z("source", q->source->dir_name),
				 F_I64("offset", q->large_offset));
		p->next = p->batch_end;
		p->op->n_written += p->n_in_batch;
	}
	q->pause_ms = 0;
	q->reads_one_batch = false;
	q->progress_ms = env_mono_ms(get_env(q));
	q->letters_max = i32_min(2 * q->letters_max, LETTERS_MAX);
	clear_fault(q);
	complete_ops(q, false);
}

/* The target's broker has the last word on sizes.  False: the batch cannot become smaller. */
static bool shrink_batch(struct letter_queue *q)
{
	if (q->batch.n_letters > 1) {
		q->letters_max = q->batch.n_letters / 2;
		return true;
	}
	if (q->batch.has_copy)
		q->large_offset = q->last_offset;
	return q->batch.has_copy;
}

static void handle_result(struct letter_queue *q, enum kerr e, struct str message)
{
	char why[DEAD_LETTER_FAULT_BYTES];
	struct text t;

	if (!q->source) {
		free_queue(q);
	} else if (e == KERR_NONE) {
		commit_batch(q);
	} else if ((e == KERR_MESSAGE_TOO_LARGE || e == KERR_RECORD_LIST_TOO_LARGE) &&
		   shrink_batch(q)) {
		end_attempt(q, 0);
	} else {
		text_init(&t, why, sizeof(why));
		dead_letter_target_explain(&q->target, e, message, &t);
		retry_later(q, false, why);
	}
}

/* ---- sending --------------------------------------------------------------------------------- */

static void on_appended(struct call *call)
{
	struct letter_queue *q = CONTAINER_OF(call, struct letter_queue, append.call);
	struct validate_result *refused = q->append_op.refused;

	q->append_op.refused = NULL;
	handle_result(q, q->append_op.error, str_of(refused ? refused->text : NULL));
	mem_free(refused);
}

static void on_produced(struct peer_call *call, enum err e, struct reader *in)
{
	struct letter_queue *q = CONTAINER_OF(call, struct letter_queue, produce);
	struct produce_response out;
	struct arena a;

	arena_init(&a, BATCH_BYTES_MAX);
	if (e || schema_decode(&produce_response_schema, PRODUCE_VERSION, in, &a, &out) ||
	    out.n_responses != 1 || out.responses->n_partition_responses != 1)
		handle_result(q, KERR_NETWORK_EXCEPTION, str_of(NULL));
	else
		handle_result(q, (enum kerr)out.responses->partition_responses->error_code,
			      out.responses->partition_responses->error_message);
	arena_fini(&a);
}

static void append_locally(struct letter_queue *q, struct str records)
{
	struct shard *s = q->all->shard;
	const struct dead_letter_target *to = &q->target;

	q->append_op = (struct append_op){ .topic_id = to->topic_id,
					   .partition = to->partition,
					   .records = records };
	q->append = (struct append_call){
		.call = { .from = s,
			  .to = broker_shard(s->broker, to->topic_id, to->partition),
			  .work = append_call_work,
			  .done = on_appended },
		.acks = -1,
		.zstd_allowed = true,
		.timeout_ms = PRODUCE_MS,
		.version = PRODUCE_VERSION,
	};
	CALL_ADD(&q->append, &q->append_op);
	call_send(&q->append.call);
}

static void produce_remotely(struct letter_queue *q, struct str records)
{
	struct produce_request_partition partition = {
		.index = q->target.partition,
		.records = { .at = (const uint8_t *)records.at, .n = (int32_t)records.n },
	};
	struct produce_request_topic topic = { .topic_id = q->target.topic_id,
					       .partition_data = &partition,
					       .n_partition_data = 1 };
	struct produce_request request = {
		.acks = -1, .timeout_ms = PRODUCE_MS, .topic_data = &topic, .n_topic_data = 1
	};

	q->produce = (struct peer_call){ .done = on_produced, .timeout_ms = SILENCE_MS };
	peer_send(connections_get(q->all->connections, q->target.leader, LINE_OF_DEAD_LETTERS),
		  &q->produce, API_PRODUCE, PRODUCE_VERSION, &request);
}

/* The queue may be gone afterwards. */
static void send_batch(struct letter_queue *q)
{
	const struct broker_conf *conf = q->all->shard->broker->conf;
	struct str records;

	cancel_read(q);
	q->stage = QUEUE_SENDING;
	if (q->batch.n_letters == 0) { /* the offsets were transaction markers */
		commit_batch(q);
		return;
	}
	records = dead_letter_batch_finish(&q->batch);
	hold_bytes(q, q->batch.bytes.cap);
	q->is_local = q->target.leader == conf->node_id;
	timer_after_ms(get_env(q), &q->timer, PAUSE_MAX_MS);
	if (q->is_local)
		append_locally(q, records);
	else if ((int64_t)records.n + 256 > conf->request_bytes_max)
		handle_result(q, KERR_MESSAGE_TOO_LARGE, str_of(NULL));
	else
		produce_remotely(q, records);
}

/* ---- building -------------------------------------------------------------------------------- */

/* The cursor becomes NULL when no offset follows that this batch can take. */
static void advance_cursor(struct letter_queue *q)
{
	int64_t end = ++q->cursor->batch_end;

	if (end <= q->cursor->op->last)
		return;
	q->cursor = get_pending(q, q->cursor->node.next);
	if (!q->cursor || !q->replay)
		return;
	if (q->cursor->next < end || q->cursor->next - end > GAP_MAX ||
	    q->cursor->op->last >= q->log_end)
		q->cursor = NULL;
}

static void add_letter(struct letter_queue *q, struct dead_letter letter)
{
	struct dead_letter_pending *p = q->cursor;

	letter.topic = q->source->topic;
	letter.partition = q->source->number;
	letter.offset = p->batch_end;
	letter.group = q->group;
	letter.delivery_count = p->op->delivery_count;
	letter.cause = p->op->cause;
	if (!dead_letter_batch_add(&q->batch, &letter)) {
		q->cursor = NULL;
		return;
	}
	q->last_offset = letter.offset;
	p->n_in_batch++;
	advance_cursor(q);
}

static void add_letters_without_copy(struct letter_queue *q, int64_t below, const char *omitted)
{
	while (q->cursor && q->cursor->batch_end < below)
		add_letter(q, (struct dead_letter){ .omitted = omitted });
}

static void take_record(void *arg, const struct batch *b, const struct record *r)
{
	struct letter_queue *q = arg;

	add_letters_without_copy(q, r->offset, DELETED);
	if (q->cursor && q->cursor->batch_end == r->offset) {
		if (b->attributes & BATCH_CONTROL)
			advance_cursor(q);
		else if (r->offset == q->large_offset ||
			 record_size_max(r) > DEAD_LETTER_COPY_BYTES_MAX)
			add_letter(q, (struct dead_letter){ .omitted = TOO_LARGE });
		else
			add_letter(q, (struct dead_letter){ .original = r,
							    .codec = b->attributes &
								     BATCH_CODEC_MASK });
	}
	if (!q->cursor)
		send_batch(q);
}

static bool is_damage(enum err e)
{
	return e == ERR_CORRUPT || e == ERR_LIMIT || e == ERR_UNSUPPORTED;
}

static void retry_read(struct letter_queue *q)
{
	retry_later(q, false,
		    "the records to copy cannot be read: check this broker's disks and its limit "
		    "of open files, or a tiered topic's object store");
}

static void end_read(void *arg, enum err e)
{
	struct letter_queue *q = arg;

	q->replay = NULL;
	if (e && !is_damage(e)) {
		retry_read(q);
	} else if (e && !q->reads_one_batch) {
		q->reads_one_batch = true;
		end_attempt(q, 0);
	} else {
		add_letters_without_copy(q, q->read_end ? q->read_end : q->cursor->op->last + 1,
					 e ? DAMAGED : DELETED);
		send_batch(q);
	}
}

/* The offset after the first batch at or above `from`; 0 unless it is found. */
static enum err find_batch_end(const struct partition *p, int64_t from, int64_t *end)
{
	struct read_range range = { from, plog_end(p->log), 1, true };
	struct plog_read span;
	struct batch first;
	enum err e = remote_read_records(p, &range, &span, NULL);

	file_put(span.file);
	*end = span.n > 0 ? span.next_offset : 0;
	if (e == ERR_NOT_FOUND && !(e = plog_read_header(p->log, range.offset, &first)))
		*end = batch_last_offset(&first) + 1;
	return e;
}

static void start_read(struct letter_queue *q)
{
	static const struct replay_ops ops = { .take = take_record, .done = end_read };
	int64_t from = i64_max(q->cursor->next, partition_get_start(q->source));
	enum err e = ERR_OK;

	q->read_end = 0;
	q->log_end = plog_end(q->source->log);
	if (q->reads_one_batch)
		e = find_batch_end(q->source, from, &q->read_end);
	if (e == ERR_PENDING) {
		end_attempt(q, PAUSE_MIN_MS);
		return;
	}
	if (e && e != ERR_NOT_FOUND && !is_damage(e)) {
		retry_read(q);
		return;
	}
	q->stage = QUEUE_READING;
	hold_bytes(q, READ_BYTES);
	q->replay = replay_start(q->source, from, q->read_end ? q->read_end : q->log_end, &ops, q);
}

static void build_batch(struct letter_queue *q)
{
	q->batch.now_ms = env_wall_ms(get_env(q));
	q->batch.bytes_max = (size_t)i32_min(q->target.batch_bytes_max, BATCH_BYTES_MAX);
	q->batch.letters_max = q->letters_max;
	q->batch.needs_keys = q->target.is_compacted;
	LIST_FOR (p, &q->pendings, struct dead_letter_pending, node) {
		p->batch_end = p->next;
		p->n_in_batch = 0;
	}
	q->cursor = get_pending(q, q->pendings.next);
	if (q->target.wants_copies) {
		start_read(q);
		return;
	}
	add_letters_without_copy(q, INT64_MAX, NULL);
	send_batch(q);
}

/* A request to a broker that has stopped responding would otherwise wait for its whole timeout. */
static void watch_request(struct letter_queue *q)
{
	const struct image_topic *t = image_topic_by_id(q->all->shard->image, q->target.topic_id);
	const struct image_partition *now = t ? image_partition(t, q->target.partition) : NULL;
	char why[DEAD_LETTER_FAULT_BYTES];
	struct text text;

	if (!q->is_local && (!now || now->leader != q->target.leader)) {
		end_attempt(q, 0);
		return;
	}
	if (!q->fault && env_mono_ms(get_env(q)) - q->progress_ms >= REPORT_AFTER_MS) {
		text_init(&text, why, sizeof(why));
		dead_letter_target_explain(&q->target, KERR_REQUEST_TIMED_OUT, str_of(NULL), &text);
		report_fault(q, why);
	}
	timer_after_ms(get_env(q), &q->timer, PAUSE_MAX_MS);
}

static void on_timer(void *arg)
{
	struct letter_queue *q = arg;
	char why[DEAD_LETTER_FAULT_BYTES];
	enum target_verdict verdict;
	struct text t;

	if (q->stage == QUEUE_SENDING) {
		watch_request(q);
		return;
	}
	text_init(&t, why, sizeof(why));
	verdict = dead_letter_target_find(q->source, q->group, &q->all->creation, &q->target, &t);
	if (verdict == TARGET_NONE)
		complete_ops(q, true);
	else if (verdict != TARGET_READY)
		retry_later(q, verdict == TARGET_MISCONFIGURED, why);
	else if (q->all->held_bytes >= HELD_BYTES_MAX)
		timer_after_ms(get_env(q), &q->timer, PAUSE_MIN_MS);
	else
		build_batch(q);
}

/* ---- with the shard -------------------------------------------------------------------------- */

void dead_letters_start(struct shard *s)
{
	struct dead_letters *all = s->dead_letters = mem_alloc(sizeof(*all));

	all->shard = s;
	all->connections = connections_new(s, "share", SILENCE_MS);
	list_init(&all->queues);
	topic_creation_init(&all->creation);
}

void dead_letters_free(struct shard *s)
{
	struct dead_letters *all = s->dead_letters;

	LIST_FOR (q, &all->queues, struct letter_queue, node) {
		LIST_FOR (p, &q->pendings, struct dead_letter_pending, node)
			mem_free(p);
		mem_free(q->append_op.refused);
		free_queue(q);
	}
	connections_free(all->connections);
	topic_creation_fini(&all->creation);
	mem_free(all);
	s->dead_letters = NULL;
}
