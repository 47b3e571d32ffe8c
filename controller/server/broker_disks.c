/* broker_disks.c - see broker_disks.h. */
#include "controller/server/broker_disks.h"

#include "common/base/text.h"
#include "common/meta/replica_dirs.h"
#include "controller/server/disk_status.h"

#define STALL_MIN_MS 1000 /* probes are too rare to judge shorter stalls */

struct disk_reporter {
	struct judged_broker judged;
	struct rpc *rpc;        /* a reference; NULL before its first report */
	Weir__DiskVerdict sent; /* the last one on that connection */
	bool is_told;           /* there was one */
	uint32_t relieved_dirs; /* hung, and other brokers lead some of their partitions */
};

static struct disk_reporter *get_reporter(struct judged_broker *b)
{
	return CONTAINER_OF(b, struct disk_reporter, judged);
}

static void remove_broker(struct disk_judge *j, int32_t at)
{
	struct disk_reporter *r = get_reporter(j->brokers[at]);

	rpc_put(r->rpc);
	mem_free(r);
	j->brokers[at] = j->brokers[--j->n_brokers];
}

static struct judged_broker *find_broker(const struct disk_judge *j, int32_t id)
{
	for (int32_t i = 0; i < j->n_brokers; i++)
		if (j->brokers[i]->id == id)
			return j->brokers[i];
	return NULL;
}

static void follow_registrations(struct disk_judge *j, const struct image *im)
{
	for (int32_t i = j->n_brokers - 1; i >= 0; i--) {
		const struct image_broker *row = image_broker(im, j->brokers[i]->id);

		if (row == NULL)
			remove_broker(j, i);
		else if (row->epoch != j->brokers[i]->epoch)
			disk_judge_adopt_broker(j->brokers[i], row);
	}
	for (int32_t i = 0; j->n_brokers < im->n_brokers; i++) {
		struct disk_reporter *r;

		if (find_broker(j, im->brokers[i]->id) != NULL)
			continue;
		r = mem_alloc(sizeof(*r));
		disk_judge_adopt_broker(&r->judged, im->brokers[i]);
		j->brokers = mem_grow(j->brokers, (size_t)im->n_brokers * sizeof(*j->brokers));
		j->brokers[j->n_brokers++] = &r->judged;
	}
}

void broker_disks_start(struct node *n, submit_command *submit)
{
	n->disks = mem_alloc(sizeof(*n->disks));
	n->disks->submit = submit;
	n->disks->judge = (struct disk_judge){
		.hang_ms = 2 * i64_max(n->options->stall_max_ms, STALL_MIN_MS),
		.slow_min_us = n->options->disk_slow_ms * 1000,
		.now_ms = env_mono_ms(n->env),
	};
	follow_registrations(&n->disks->judge, n->ctl.image);
}

void broker_disks_stop(struct node *n)
{
	if (n->disks == NULL)
		return;
	while (n->disks->judge.n_brokers > 0)
		remove_broker(&n->disks->judge, 0);
	mem_free(n->disks->judge.brokers);
	mem_free(n->disks);
	n->disks = NULL;
}

void broker_disks_take_report(struct session *s, const Weir__DiskReport *m)
{
	struct judged_broker *b =
		s->node->disks ? find_broker(&s->node->disks->judge, m->id) : NULL;
	struct disk_reporter *r;

	if (b == NULL || !disk_judge_take_report(b, m, env_mono_ms(s->node->env)))
		return;
	r = get_reporter(b);
	if (r->rpc == s->rpc)
		return;
	rpc_put(r->rpc);
	r->rpc = rpc_get(s->rpc);
	r->is_told = false;
}

/* ---- demotions and verdicts ------------------------------------------------------------------ */

static void record_demotions(struct node *n, const struct judged_broker *b)
{
	const struct image_broker *row = image_broker(n->ctl.image, b->id);
	uint32_t all = b->is_blocked ? disk_judge_select_disks(b, DEMOTION_NONE) : 0;
	char reason[DISK_SENTENCE_BYTES] = "";
	struct ctl_cmd cmd = { .kind = CTL_DEMOTE_DIRS, .demote = { b->id, 0, 0, reason } };
	uint32_t changed;
	struct text t;

	if (n->options->demotion_enable) {
		cmd.demote.demoted_dirs = all | disk_judge_select_disks(b, DEMOTION_SLOW);
		cmd.demote.hung_dirs = all | disk_judge_select_disks(b, DEMOTION_HUNG);
	}
	changed = (cmd.demote.demoted_dirs ^ row->demoted_dirs) |
		  (cmd.demote.hung_dirs ^ row->hung_dirs);
	if (changed == 0)
		return;
	text_init(&t, reason, sizeof(reason));
	if (!n->options->demotion_enable)
		text_printf(&t, "disk.demotion.enable is false");
	else if (b->is_blocked)
		text_printf(&t, "a shard has been blocked for %lld ms", (long long)b->blocked_ms);
	for (int32_t i = 0; b->reported_ms >= 0 && i < b->n_disks; i++) {
		if (!(changed >> i & 1))
			continue;
		text_printf(&t, "%s", t.n > 0 ? "; " : "");
		if ((row->hung_dirs & ~cmd.demote.hung_dirs & cmd.demote.demoted_dirs) >> i & 1)
			text_printf(&t, "it no longer hangs, but must stay fast for a while: ");
		disk_status_describe_latency(&t, &b->disks[i]);
	}
	n->disks->submit(n, &cmd);
}

static void record_full_dirs(struct node *n, const struct judged_broker *b)
{
	uint32_t recorded = image_broker(n->ctl.image, b->id)->full_dirs;
	char reason[DISK_SENTENCE_BYTES] = "";
	struct ctl_cmd cmd = { .kind = CTL_MARK_FULL_DIRS, .full = { b->id, 0, reason } };
	struct text t;

	if (b->reported_ms < 0)
		return;
	text_init(&t, reason, sizeof(reason));
	for (int32_t i = 0; i < b->n_disks; i++) {
		bool is_full = b->disks[i].reading.is_full;

		cmd.full.dirs |= (uint32_t)is_full << i;
		if (is_full != (recorded >> i & 1))
			text_printf(&t, "%s%s %s", t.n > 0 ? "; " : "", b->disks[i].path,
				    is_full ? "is full" : "is no longer full");
	}
	if (cmd.full.dirs != recorded)
		n->disks->submit(n, &cmd);
}

static uint32_t find_relieved_dirs(const struct image *im, const struct image_broker *b)
{
	uint32_t found = 0;

	for (int32_t i = 0; found != b->hung_dirs && i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		for (int32_t k = 0; k < t->n_partitions; k++) {
			const struct image_partition *p = image_partition(t, k);
			struct uuid dir = replica_dirs_get(p, b->id);

			if (p->leader < 0 || image_ids_has(&p->isr, b->id) ||
			    !image_ids_has(&p->replicas, b->id))
				continue;
			for (int32_t d = 0; d < b->n_log_dirs; d++)
				if (demotion_of_dir(b, d) == DEMOTION_HUNG &&
				    (uuid_is_zero(dir) || uuid_eq(dir, b->log_dirs[d])))
					found |= 1U << d;
		}
	}
	return found;
}

/* A verdict against a disk is repeated, because the watchdog drops it at any sign of recovery. */
static void send_verdict(struct node *n, struct disk_reporter *r, bool wants_probes)
{
	const struct image_broker *row = image_broker(n->stable, r->judged.id);
	Weir__DiskVerdict v = WEIR__DISK_VERDICT__INIT;
	Weir__Response out = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;

	if (n->disks->stable_offset != n->stable->offset)
		r->relieved_dirs = row != NULL ? find_relieved_dirs(n->stable, row) : 0;
	if (!disk_judge_has_fresh_report(&n->disks->judge, &r->judged))
		return;
	v.stalled_dirs = r->relieved_dirs;
	v.rejects_clients = r->judged.is_blocked && r->relieved_dirs != 0;
	v.wants_probes = wants_probes;
	if (r->is_told && (v.stalled_dirs | r->sent.stalled_dirs) == 0 &&
	    v.wants_probes == r->sent.wants_probes)
		return;
	r->sent = v;
	r->is_told = true;
	out.status = &status;
	out.body_case = WEIR__RESPONSE__BODY_DISK_VERDICT;
	out.disk_verdict = &v;
	(void)rpc_push(r->rpc, &out.base);
}

void broker_disks_judge_all(struct node *n)
{
	struct broker_disks *d = n->disks;
	bool is_suspect;

	follow_registrations(&d->judge, n->ctl.image);
	is_suspect = disk_judge_update_states(&d->judge, env_mono_ms(n->env));
	for (int32_t i = 0; i < d->judge.n_brokers; i++) {
		record_demotions(n, d->judge.brokers[i]);
		record_full_dirs(n, d->judge.brokers[i]);
		send_verdict(n, get_reporter(d->judge.brokers[i]), is_suspect);
	}
	d->stable_offset = n->stable->offset;
	if (d->relieved_offset == n->ctl.image->offset || !demotion_affects_cluster(n->ctl.image))
		return;
	d->relieved_offset = n->ctl.image->offset;
	n->disks->submit(n, &(struct ctl_cmd){ .kind = CTL_RELIEVE_DEMOTED });
}
