/* rpc_describe.c - read-only requests: the controller's status, its log and its snapshot.
 *
 * All of them show what is committed, and none waits: answers are built in the node's scratch arena
 * and are gone when the reply has been packed. */
#include "common/base/arena_pb.h"
#include "common/meta/remote_log.h"
#include "common/wire/kerr.h"
#include "controller/server/host_status.h"
#include "controller/server/kafka_port.h"
#include "controller/server/link.h"
#include "controller/server/mlog/mlog_disk.h"
#include "controller/server/mlog/raw.h"

/* One answer's share of the log; the CLI asks again from where it ended. */
#define LOG_BYTES_MAX (4 << 20)
#define REPORT_LATE_MS 3000 /* after the heartbeat was due */
#define LOG_COUNT_MAX 10000
/* The state's share of an answer; of one to older readers, who know no pieces; and how long a
 * reader may take from one piece to the next. */
#define PIECE_BYTES (1 << 20)
#define WHOLE_BYTES (RPC_FRAME_MAX - (1 << 20))
#define READ_MS 30000

static Weir__BrokerState **describe_brokers(struct node *, size_t *n_brokers);
static void describe_broker(struct node *, const struct image_broker *, Weir__BrokerState *);
static const char *read_snapshot(struct node *, const Weir__ReadSnapshot *, Weir__Response *);

void rpc_describe_call(struct session *s, uint64_t id, const Weir__Request *q)
{
	Weir__Response out = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;
	struct node *n = s->node;
	struct peer_addr active;

	out.status = &status;
	/* With every answer: whoever asked a standby can go on to the active one without a second
	 * question. */
	status.active_controller = quorum_leader(n->quorum);
	status.has_active_controller = status.active_controller >= 0;
	status.has_answered_by = true;
	status.answered_by = n->options->id;
	if (status.has_active_controller &&
	    quorum_address(n->quorum, status.active_controller, &active)) {
		status.active_host = active.host;
		status.has_active_port = true;
		status.active_port = active.port;
	}
	switch ((int)q->body_case) {
	case WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER: rpc_describe_controller(n, &out); break;
	case WEIR__REQUEST__BODY_READ_LOG: rpc_describe_log(n, q->read_log, &out); break;
	case WEIR__REQUEST__BODY_READ_SNAPSHOT:
		consent_note_read(s);
		status.message = (char *)(uintptr_t)read_snapshot(n, q->read_snapshot, &out);
		status.code = status.message != NULL ? KERR_POLICY_VIOLATION : KERR_NONE;
		break;
	case WEIR__REQUEST__BODY_DESCRIBE_QUORUM: rpc_describe_quorum(n, &out); break;
	case WEIR__REQUEST__BODY_DESCRIBE_HOSTS:
		host_status_describe(n, q->describe_hosts, &out);
		break;
	default: UNREACHABLE();
	}
	if (rpc_reply(s->rpc, id, &out.base) == ERR_LIMIT)
		node_reply_error(s->rpc, id, KERR_UNKNOWN_SERVER_ERROR,
				 "the response exceeds the frame size limit; read the log in "
				 "chunks instead");
	arena_reset(&n->scratch);
}

void rpc_describe_quorum(struct node *n, Weir__Response *out)
{
	quorum_describe(n->quorum, &n->scratch, out);
	if (n->is_active)
		out->quorum->brokers = describe_brokers(n, &out->quorum->n_brokers);
}

/* For `weir cluster health` and `brokers list`: the state plus what only this process knows of
 * connections. */
void rpc_describe_controller(struct node *n, Weir__Response *out)
{
	Weir__ControllerState *c = arena_must(&n->scratch, sizeof(*c));
	const struct image *im = n->stable;

	*c = (Weir__ControllerState)WEIR__CONTROLLER_STATE__INIT;
	c->id = n->options->id;
	c->cluster_id = (char *)(uintptr_t)arena_str(&n->scratch, n->options->ctl.cluster_id).at;
	c->epoch = im->controller_epoch;
	c->log_end = mlog_end(n->log);
	c->committed = im->offset;
	c->has_active = true;
	c->active = quorum_is_current(n->quorum) ? quorum_leader(n->quorum) : -1;
	c->has_unclean_elections = c->has_uptime_ms = true;
	c->unclean_elections = n->n_unclean;
	c->uptime_ms = (env_mono_us(n->env) - n->started_us) / 1000;
	c->n_voters = (size_t)im->n_voters;
	c->voters = arena_must(&n->scratch, c->n_voters * sizeof(*c->voters) + 1);
	c->silent_voters = arena_must(&n->scratch, c->n_voters * sizeof(*c->voters) + 1);
	c->replaced_voters = arena_must(&n->scratch, c->n_voters * sizeof(*c->voters) + 1);
	for (int32_t i = 0; i < im->n_voters; i++) {
		c->voters[i] = im->voters[i].id;
		if (!quorum_hears_of(n->quorum, c->voters[i]))
			c->silent_voters[c->n_silent_voters++] = c->voters[i];
		if (quorum_is_replaced(n->quorum, c->voters[i]))
			c->replaced_voters[c->n_replaced_voters++] = c->voters[i];
	}
	c->brokers = describe_brokers(n, &c->n_brokers);
	c->clocks = clocks_describe(n, &n->scratch);
	c->findings = controller_collect_findings(n, &n->scratch);
	out->body_case = WEIR__RESPONSE__BODY_CONTROLLER;
	out->controller = c;
}

static Weir__BrokerState **describe_brokers(struct node *n, size_t *n_brokers)
{
	const struct image *im = n->stable;
	Weir__BrokerState **v = arena_must(&n->scratch, (size_t)im->n_brokers * sizeof(void *) + 1);

	*n_brokers = (size_t)im->n_brokers;
	for (int32_t i = 0; i < im->n_brokers; i++) {
		v[i] = arena_must(&n->scratch, sizeof(*v[i]));
		describe_broker(n, im->brokers[i], v[i]);
	}
	return v;
}

/* Empty for the releases that register without a version. */
static char *read_version(const struct link *l, struct arena *mem)
{
	ProtobufCAllocator allocator = arena_pb(mem);
	const Weir__Settings *settings = NULL;

	if (l->settings.n > 0)
		settings = weir__settings__unpack(&allocator, l->settings.n, l->settings.at);
	return settings && settings->version ? settings->version : (char *)(uintptr_t)"";
}

static void describe_broker(struct node *n, const struct image_broker *b, Weir__BrokerState *out)
{
	const struct link *l = map_find(&n->links, (uint64_t)(uint32_t)b->id);

	*out = (Weir__BrokerState)WEIR__BROKER_STATE__INIT;
	out->id = b->id;
	out->has_connected = true;
	if (l == NULL)
		return;
	out->connected = l->session != NULL;
	out->version = out->connected ? read_version(l, &n->scratch) : NULL;
	out->has_last_contact_ms = out->has_metadata_offset = true;
	out->last_contact_ms = (env_mono_us(n->env) - l->contact_us) / 1000;
	out->metadata_offset = l->applied;
	out->has_metadata_lag_ms = l->applied < l->due_offset;
	out->metadata_lag_ms =
		out->has_metadata_lag_ms ? (env_mono_us(n->env) - l->due_us) / 1000 : 0;
	out->condition = condition_read(&l->condition, &n->scratch);
	out->has_report_age_ms = l->heartbeat_us > 0;
	out->report_age_ms = (env_mono_us(n->env) - l->heartbeat_us) / 1000;
	out->has_is_report_late = true;
	out->is_report_late = !out->has_report_age_ms ||
			      out->report_age_ms > l->suspect.beat_us / 1000 + REPORT_LATE_MS;
}

/* From what is in memory; older records are in the snapshot only (log->start says
 * where it begins). */
void rpc_describe_log(struct node *n, const Weir__ReadLog *m, Weir__Response *out)
{
	Weir__LogEntries *log = arena_must(&n->scratch, sizeof(*log));
	/* `end` is what is committed, not the end of the log: what may still be cut is shown to
	 * nobody. */
	int64_t at = i64_max(m->from, mlog_start(n->log)), end = n->stable->offset;
	int64_t count = i64_min(i64_max(m->count, 0), LOG_COUNT_MAX), bytes = 0;

	*log = (Weir__LogEntries)WEIR__LOG_ENTRIES__INIT;
	log->start = mlog_start(n->log);
	log->end = end;
	log->entries = arena_must(&n->scratch, (size_t)count * sizeof(*log->entries) + 1);
	for (; at < end && (int64_t)log->n_entries < count && bytes < LOG_BYTES_MAX; at++) {
		const struct mlog_entry *e = mlog_entry(n->log, at);
		Weir__LogEntry *to = arena_must(&n->scratch, sizeof(*to));

		*to = (Weir__LogEntry)WEIR__LOG_ENTRY__INIT;
		to->offset = at;
		to->epoch = e->epoch;
		to->record = mlog_unpack(&n->scratch, e->at, e->n);
		ASSERT(to->record != NULL);
		record_hide_secrets(to->record);
		log->entries[log->n_entries++] = to;
		bytes += e->n;
	}
	out->body_case = WEIR__RESPONSE__BODY_LOG;
	out->log = log;
}

/* ---- the state ------------------------------------------------------------------------------- */

struct piece {
	struct raw raw;
	int64_t skip, at;
	size_t bytes_max;
	bool is_full, is_cut;
};

static void add_record(void *arg, const Weir__MetadataRecord *m)
{
	struct piece *p = arg;

	if (p->at++ < p->skip)
		return;
	p->is_cut |= p->is_full;
	record_hide_secrets(m);
	if (!p->is_full)
		raw_add_record(&p->raw, m);
	p->is_full = p->raw.bytes >= p->bytes_max;
}

/* The state that a reader has the first pieces of; NULL: others have taken its place. */
static struct image *state_at(const struct node *n, int64_t offset)
{
	for (size_t i = 0; i < ARRAY_LEN(n->reads); i++)
		if (n->reads[i] != NULL && n->reads[i]->offset == offset)
			return n->reads[i];
	return NULL;
}

static void hold_for_reader(struct node *n)
{
	struct image **slot = &n->reads[n->next_read % ARRAY_LEN(n->reads)];

	if (state_at(n, n->stable->offset) == NULL) {
		image_put(*slot);
		*slot = image_clone(n->stable);
		(*slot)->offset = n->stable->offset;
		n->next_read++;
	}
	timer_after_ms(n->env, &n->forget_reads, READ_MS);
}

void node_forget_reads(void *arg)
{
	struct node *n = arg;

	for (size_t i = 0; i < ARRAY_LEN(n->reads); i++) {
		image_put(n->reads[i]);
		n->reads[i] = NULL;
	}
}

/* The records go in packed, so a large state is copied once.  NULL, or why there is none. */
static const char *read_snapshot(struct node *n, const Weir__ReadSnapshot *m, Weir__Response *out)
{
	Weir__Snapshot *snap = arena_must(&n->scratch, sizeof(*snap));
	const struct image *im = m->has_offset ? state_at(n, m->offset) : n->stable;
	struct piece p = { .skip = m->from, .bytes_max = m->in_pieces ? PIECE_BYTES : WHOLE_BYTES };

	if (im == NULL)
		return "that metadata snapshot is no longer available: read it again from the "
		       "beginning";
	raw_init(&p.raw, &n->scratch, 2);
	(m->with_remote_segments ? image_dump : image_dump_summary)(im, add_record, &p);
	if (p.is_cut && !m->in_pieces)
		return "the metadata is too large for one response: a newer weir reads it in "
		       "chunks";
	if (p.is_cut && !m->has_offset)
		hold_for_reader(n);
	*snap = (Weir__Snapshot)WEIR__SNAPSHOT__INIT;
	snap->offset = im->offset;
	snap->has_more = snap->more = p.is_cut;
	raw_attach(&p.raw, &snap->base);
	out->body_case = WEIR__RESPONSE__BODY_SNAPSHOT;
	out->snapshot = snap;
	return NULL;
}
