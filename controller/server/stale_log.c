/* stale_log.c - see stale_log.h. */
#include "controller/server/stale_log.h"

#include "common/base/log.h"
#include "controller/server/node.h"

#define CONFIRM_ELECTIONS 3 /* election timeouts; a deposed leader steps down after one */
#define FOREIGN_MS 5000     /* several of a broker's retries */
#define LOG_EVERY_MS 60000

static void explain_lack(const struct node *n, struct text *why)
{
	const struct stale_log *b = &n->behind;

	text_printf(
		why,
		"controller %d lacks metadata that broker %d has seen (up to offset %lld), as "
		"after a restore from a backup, and stays inactive. If no controller with the "
		"newer metadata can be started, %s, and recover only one. Run for controller %d: "
		"weir quorum recover %s %s",
		n->options->id, b->broker, (long long)b->offset,
		b->has_image ? "keep the brokers running, stop all controllers"
			     : "the newer changes are lost, because the broker was restarted; the "
			       "records of newer topics stay in -stray directories. Stop all "
			       "controllers",
		n->options->id, n->options->dir, b->has_image ? "--from-brokers" : "--accept-loss");
}

static void explain_empty(const struct node *n, struct text *why)
{
	text_printf(
		why,
		"controller %d began a new cluster on an empty directory, and broker %d belongs "
		"to another one. Check metadata.log.dir and the broker's "
		"controller.quorum.bootstrap.servers. If the controllers lost their disks, "
		"leave the brokers and their log directories as they are, stop all "
		"controllers, and recover only one. Run for controller %d: weir quorum recover %s "
		"--from-brokers",
		n->options->id, n->behind.broker, n->options->id, n->options->dir);
	if (!n->behind.has_image)
		text_printf(why, " (if all brokers were restarted: --saved FILE --accept-loss "
				 "instead, or restore a controller's directory)");
}

/* It stays active, and any broker that may join ends this state: the other may be wrong. */
static bool is_empty_beside_foreign(const struct node *n)
{
	return env_mono_ms(n->env) < n->behind.foreign_until_ms && n->stable->n_brokers == 0 &&
	       n->stable->n_topics == 0 && quorum_is_current(n->quorum);
}

bool stale_log_explain(struct node *n, struct text *why)
{
	const char *of_leader = quorum_leader_behind(n->quorum);

	if (of_leader != NULL)
		text_str(why, str_of(of_leader));
	else if (n->behind.is_confirmed || quorum_lacks_committed(n->quorum))
		explain_lack(n, why);
	else if (is_empty_beside_foreign(n))
		explain_empty(n, why);
	else
		return false;
	return true;
}

static bool is_foreign(const struct node *n, const Weir__RegisterBroker *m)
{
	return m->cluster_id[0] != 0 && !str_eq(str_of(m->cluster_id), n->options->ctl.cluster_id);
}

bool stale_log_refuses(struct node *n, const Weir__Request *q)
{
	if (n->behind.has_resigned || quorum_leader_behind(n->quorum) != NULL ||
	    quorum_lacks_committed(n->quorum))
		return true;
	return is_empty_beside_foreign(n) && (q->body_case != WEIR__REQUEST__BODY_REGISTER_BROKER ||
					      is_foreign(n, q->register_broker));
}

static void report(struct node *n)
{
	int64_t now_ms = env_mono_ms(n->env);
	char why[QUORUM_BEHIND_BYTES];
	struct text t;

	text_init(&t, why, sizeof(why));
	if (!stale_log_explain(n, &t))
		return;
	if (n->behind.is_confirmed)
		quorum_announce_behind(n->quorum, why);
	if (now_ms < n->behind.logged_ms + LOG_EVERY_MS)
		return;
	n->behind.logged_ms = now_ms;
	log_error("controller", "brokers know metadata that the controllers lack", F_Z("why", why));
}

static void on_confirm(void *arg)
{
	struct node *n = arg;

	n->behind.is_confirmed = true;
	report(n);
}

void stale_log_init(struct node *n)
{
	n->behind.logged_ms = -LOG_EVERY_MS;
	timer_init(&n->behind.confirm, on_confirm, n);
}

void stale_log_end(struct node *n)
{
	timer_clear(n->env, &n->behind.confirm);
	if (n->behind.is_confirmed)
		quorum_announce_behind(n->quorum, "");
	n->behind.has_resigned = n->behind.is_confirmed = false;
}

/* An older broker tells only of the image that it has in memory. */
static struct history_position position_of(const Weir__RegisterBroker *m)
{
	if (m->seen != NULL || !m->has_metadata_epoch)
		return history_position_read(m->seen);
	return (struct history_position){ .offset = m->metadata_offset,
					  .epoch = m->metadata_epoch };
}

static void remember_broker(struct stale_log *b, const Weir__RegisterBroker *m, int64_t offset)
{
	bool has_image = m->metadata_offset > 0;

	if (b->offset > 0 && b->broker != m->id &&
	    (has_image != b->has_image ? b->has_image : offset <= b->offset))
		return;
	b->broker = m->id;
	b->offset = offset;
	b->has_image = has_image;
}

bool stale_log_note_broker(struct node *n, const Weir__RegisterBroker *m)
{
	struct history_position seen = position_of(m);
	struct stale_log *b = &n->behind;
	bool must_resign = false;

	if (is_foreign(n, m)) {
		if (seen.offset <= 0) /* it has nothing to recover */
			return false;
		b->foreign_until_ms = env_mono_ms(n->env) + FOREIGN_MS;
		if (is_empty_beside_foreign(n))
			remember_broker(b, m, seen.offset);
	} else if (!n->is_active) {
		quorum_note_committed(n->quorum, seen.offset, seen.epoch);
		if (history_is_refused(history_judge(n->stable, seen)))
			remember_broker(b, m, seen.offset);
	} else if (history_is_refused(history_judge(n->ctl.image, seen))) {
		b->has_resigned = must_resign = true;
		b->offset = 0;
		remember_broker(b, m, seen.offset);
		timer_after_ms(n->env, &b->confirm,
			       n->ctl.image->n_voters > 1
				       ? CONFIRM_ELECTIONS * n->options->quorum.election_ms
				       : 0);
	}
	report(n);
	return must_resign;
}
