/* quorum_disk.c - see quorum_disk.h. */
#include "controller/server/quorum/quorum_disk.h"

#include <stdio.h>

#include "common/base/log.h"
#include "common/meta/health/findings.h"
#include "controller/core/raft/raft_timing.h"
#include "controller/server/quorum/quorum_priv.h"

#define PROBE_DISK 1     /* threads of its own, so that the log's rounds never queue behind it */
#define PROBE_BYTES 4096 /* a whole page needs no read */
#define RETRY_MS 10000
#define FREE_PERCENT_MIN (100 - DISK_FULL_PERCENT)

/* The file loses its name at once, so that it appears in no backup. */
static enum err open_probe_file(struct quorum *q)
{
	char path[4096];
	enum err e;

	(void)snprintf(path, sizeof(path), "%s/.disk-probe", q->o->dir);
	e = q->env->files->open(q->env, path, FILE_WRITE | FILE_CREATE, &q->disk.file);
	return e == ERR_OK ? q->env->files->unlink(q->env, path) : e;
}

static const char *find_shortage(struct env *env, const char *dir)
{
	int64_t n_free, total;

	if (!env->files->space(env, dir, &n_free, &total) &&
	    n_free < total / 100 * FREE_PERCENT_MIN)
		return "space";
	if (env->files->inodes && !env->files->inodes(env, dir, &n_free, &total) &&
	    n_free < total / 100 * FREE_PERCENT_MIN)
		return "inodes";
	return NULL;
}

static void run_probe(struct job *job)
{
	static const uint8_t page[PROBE_BYTES] = { 1 };
	struct quorum *q = CONTAINER_OF(job, struct quorum, disk.job);
	struct quorum_disk *d = &q->disk;
	struct file_iov iov = { page, sizeof(page) };

	d->found_shortage = find_shortage(q->env, q->o->dir);
	d->result = d->file != NULL ? ERR_OK : open_probe_file(q);
	if (d->result == ERR_OK)
		d->result = d->file->ops->writev(d->file, &iov, 1, 0);
	if (d->result == ERR_OK)
		d->result = d->file->ops->sync(d->file);
	if (d->result != ERR_OK) {
		file_put(d->file);
		d->file = NULL;
	}
}

/* After an I/O error the wait goes on.  A lack of space or descriptors proves nothing. */
static void finish_probe(struct job *job)
{
	struct quorum *q = CONTAINER_OF(job, struct quorum, disk.job);
	struct quorum_disk *d = &q->disk;

	d->is_submitted = false;
	d->shortage = d->found_shortage;
	if (d->result != ERR_IO)
		disk_watch_end_probe(&d->watch);
	if (d->result == ERR_OK)
		d->probed_ms = d->began_ms;
	else
		d->retry_ms = env_mono_ms(q->env) + RETRY_MS;
}

static void start_probe(struct quorum *q)
{
	struct quorum_disk *d = &q->disk;

	d->is_submitted = d->watch.is_probing = true;
	d->began_ms = env_mono_ms(q->env);
	d->job = (struct job){ .disk = PROBE_DISK, .work = run_probe, .done = finish_probe };
	env_submit(q->env, &d->job);
}

static void announce_verdict(struct quorum *q)
{
	if (q->disk.watch.is_stalled)
		log_warn("quorum", "the disk of the metadata log has stalled",
			 F_Z("dir", q->o->dir),
			 F_I64("ms", disk_watch_get_delay_ms(&q->disk.watch)));
	else
		log_info("quorum", "the disk of the metadata log works again",
			 F_Z("dir", q->o->dir));
	quorum_refresh_findings(q);
}

static void on_tick(void *arg)
{
	struct quorum *q = arg;
	struct quorum_disk *d = &q->disk;
	struct raft *r = &q->raft;
	int64_t now_ms = env_mono_ms(q->env);
	bool was_stalled = d->watch.is_stalled, is_peer_slow = false;
	int32_t n_well = 0, majority = r->voters.set.n / 2 + 1;

	timer_after_ms(q->env, &d->tick, DISK_TICK_MS);
	for (int32_t i = 0; i < r->n_peers; i++) {
		int32_t id = r->peers[i].who.id;
		const struct hello *h = quorum_heard(q, id);

		raft_set_stalled(r, id, h != NULL && h->disk.is_stalled);
		if (h == NULL)
			continue;
		is_peer_slow |= disk_report_is_slow(&h->disk, now_ms);
		n_well += r->peers[i].is_voter && quorum_hears_of(q, id) &&
			  disk_report_is_well(&h->disk, now_ms);
	}
	disk_watch_tick(&d->watch, r->persisted < r->seq && r->persisted == d->persisted,
			n_well >= majority);
	d->persisted = r->persisted;
	if (!d->is_submitted && now_ms >= d->retry_ms &&
	    disk_watch_is_probe_due(&d->watch, quorum_leads(q) && r->voters.set.n > majority,
				    is_peer_slow))
		start_probe(q);
	if (d->watch.is_stalled != was_stalled)
		announce_verdict(q);
	if (d->watch.is_stalled && n_well >= majority)
		(void)quorum_hand_over(q);
}

void quorum_watch_disk(struct quorum *q)
{
	timer_init(&q->disk.tick, on_tick, q);
	timer_after_ms(q->env, &q->disk.tick, DISK_TICK_MS);
}

void quorum_write_disk_report(const struct quorum *q, Weir__Hello *m)
{
	m->has_disk_delay_ms = true;
	m->disk_delay_ms = disk_watch_get_delay_ms(&q->disk.watch);
	m->has_disk_probe_age_ms = q->disk.probed_ms > 0;
	m->disk_probe_age_ms = env_mono_ms(q->env) - q->disk.probed_ms;
	m->has_is_disk_stalled = m->is_disk_stalled = q->disk.watch.is_stalled;
}

static int64_t clamp_duration(int64_t ms)
{
	return i64_min(i64_max(ms, 0), INT32_MAX);
}

struct disk_report quorum_read_disk_report(const struct quorum *q, const Weir__Hello *m)
{
	int64_t now_ms = env_mono_ms(q->env);

	return (struct disk_report){ .heard_ms = now_ms,
				     .delay_ms = clamp_duration(m->disk_delay_ms),
				     .probed_ms = now_ms - clamp_duration(m->disk_probe_age_ms),
				     .has_probed = m->has_disk_probe_age_ms,
				     .is_stalled = m->is_disk_stalled };
}

void quorum_check_disk(const struct quorum *q, struct arena *mem, Weir__NodeFindings *all)
{
	if (q->disk.watch.is_stalled)
		findings_add(
			mem, all, CHECK_CONTROLLER_DISKS, GRADE_WARNING,
			"controller %d does not count as up: no write to %s succeeded for %lld s; "
			"check that disk",
			q->o->id, q->o->dir,
			(long long)(disk_watch_get_delay_ms(&q->disk.watch) / 1000));
	if (q->disk.shortage)
		findings_add(
			mem, all, CHECK_CONTROLLER_SPACE, GRADE_WARNING,
			"controller %d: the disk of %s has under %d%% of its %s free, and a "
			"controller exits if it cannot write: delete files, or enlarge the disk",
			q->o->id, q->o->dir, FREE_PERCENT_MIN, q->disk.shortage);
}
