/* mlog_snapshot.c - snapshots of the state: written when the log has grown enough, which then
 * forgets what is before them; sent to followers, and taken from a leader. */
#include "common/base/log.h"
#include "controller/server/mlog/mlog_disk.h"
#include "controller/server/mlog/mlog_erase.h"
#include "controller/server/mlog/mlog_priv.h"

static void snapshot_work(struct job *);
static void snapshot_done(struct job *);
static int64_t tail_begin(const struct mlog *, int64_t offset);
static void forget_before(struct mlog *, int64_t offset);

/* At most one at a time, and none once the log has failed. */
bool mlog_wants_snapshot(const struct mlog *l)
{
	return !l->is_failed && !l->is_snapshotting && !l->gathered.has_install &&
	       !l->round.work.has_install &&
	       (l->bytes_since_snapshot >= l->options.snapshot_bytes || mlog_is_erasure_due(l));
}

void mlog_erase_before(struct mlog *l, int64_t committed_offset)
{
	l->erase_before = committed_offset;
}

bool mlog_is_erasure_due(const struct mlog *l)
{
	return l->erase_before > l->snapshot;
}

/* The records from here on go into a file of their own. */
void mlog_snapshot(struct mlog *l, struct mlog_snapshot *s)
{
	ASSERT(!l->is_snapshotting && s->offset <= l->end);
	l->is_snapshotting = true;
	l->gathered.wants_file = true;
	l->bytes_since_snapshot = 0;
	s->log = l;
	s->job.work = snapshot_work;
	s->job.done = snapshot_done;
	if (l->gathered.erases || (l->round.is_running && l->round.work.erases))
		l->queued_snapshot = s;
	else
		env_submit(l->env, &s->job);
}

/* On a thread of the io pool: the state is a private image that nobody changes. */
static void snapshot_work(struct job *j)
{
	struct mlog_snapshot *s = CONTAINER_OF(j, struct mlog_snapshot, job);
	struct mlog *l = s->log;

	s->result = mlog_check_home(l);
	if (s->result == ERR_OK)
		s->result = mlog_write_snapshot(l->env, l->options.dir, s->offset, s->epoch,
						s->dump, s->state);
	if (s->result == ERR_OK)
		mlog_remove_before(l->env, l->options.dir, s->offset, -1);
}

static void snapshot_done(struct job *j)
{
	struct mlog_snapshot *s = CONTAINER_OF(j, struct mlog_snapshot, job);
	struct mlog *l = s->log;
	/* A leader's snapshot that overtook this one could not remove it. */
	bool erases = mlog_is_erasure_due(l) || s->offset < l->snapshot ||
		      (l->round.is_running && l->round.work.has_install);

	l->is_snapshotting = false;
	if (s->result != ERR_OK) {
		log_error("controller",
			  "no snapshot of the metadata could be written; the log keeps growing",
			  F_Z("error", err_text(s->result)), F_Z("dir", l->options.dir));
	} else if (s->offset > l->snapshot) {
		l->snapshot = s->offset;
		l->snapshot_epoch = s->epoch;
		forget_before(l, tail_begin(l, s->offset));
	}
	if (s->result == ERR_OK && erases && !l->is_failed) {
		l->gathered.erases = true;
		mlog_write(l, l->gathered.seq);
	}
	s->freed(s);
}

/* Whoever lags a little is sent records and not the whole state: a quarter of what there may be
 * between two snapshots stays in memory, in whole batches. */
static int64_t tail_begin(const struct mlog *l, int64_t offset)
{
	int64_t room = l->options.snapshot_bytes / 4, begin = offset;

	for (int64_t at = offset - 1; at >= l->start; at--) {
		room -= MLOG_ENTRY + (int64_t)mlog_entry(l, at)->n;
		if (room < 0)
			break;
		if (at == l->start || mlog_entry(l, at - 1)->left == 0)
			begin = at;
	}
	return begin;
}

/* Whoever is further behind than this gets the snapshot. */
static void forget_before(struct mlog *l, int64_t offset)
{
	int64_t gone = offset - l->start;

	if (gone <= 0)
		return;
	l->start_epoch = mlog_entry(l, offset - 1)->epoch;
	for (int64_t i = 0; i < gone; i++)
		mem_free(l->entries[i]);
	memmove(l->entries, l->entries + gone, (size_t)(l->n - gone) * sizeof(*l->entries));
	l->n -= gone;
	l->start = offset;
}

int64_t mlog_newest_snapshot(const struct mlog *l, int64_t *epoch)
{
	*epoch = l->snapshot_epoch;
	return l->snapshot;
}

enum err mlog_load(struct mlog *l, int64_t at, uint8_t *to, size_t *n, bool *is_last)
{
	char path[4096];
	size_t want = *n;
	int64_t size = 0;
	enum err e = ERR_OK;

	/* The old file is removed already, but the descriptor would still read it: chunks of two
	 * snapshots must not be mixed. */
	if (l->outgoing != NULL && l->outgoing_offset != l->snapshot) {
		file_put(l->outgoing);
		l->outgoing = NULL;
	}
	if (l->outgoing == NULL) {
		mlog_path(l->options.dir, MLOG_SNAPSHOT, l->snapshot, path, sizeof(path));
		e = l->env->files->open(l->env, path, FILE_READ, &l->outgoing);
		l->outgoing_offset = l->snapshot;
	}
	if (e == ERR_OK && (e = l->outgoing->ops->size(l->outgoing, &size)) == ERR_OK)
		e = l->outgoing->ops->read(l->outgoing, to, want, at, n);
	*is_last = at + (int64_t)*n >= size;
	return e;
}

enum err mlog_store(struct mlog *l, int64_t at, const uint8_t *bytes, size_t n)
{
	struct file_iov iov = { bytes, n };
	char path[4096];
	enum err e = ERR_OK;

	if (at == 0) {
		file_put(l->incoming);
		l->incoming = NULL;
		if ((e = mlog_check_home(l)) != ERR_OK)
			return e;
		mlog_incoming_path(l->options.dir, path, sizeof(path));
		e = l->env->files->open(l->env, path,
					FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE |
						FILE_SECRET,
					&l->incoming);
	}
	return e == ERR_OK ? l->incoming->ops->writev(l->incoming, &iov, 1, at) : e;
}

/* What is in memory stays until it is done: some of it may yet be known to be committed. */
void mlog_install(struct mlog *l, const struct mlog_install *in)
{
	struct mlog_work *w = &l->gathered;

	/* What was gathered is in the snapshot or contradicts it. */
	w->bytes.n = 0;
	w->cut = -1;
	w->from = in->offset;
	w->has_install = true;
	w->install = *in;
	l->bytes_since_snapshot = 0;
	mlog_write(l, w->seq);
}
