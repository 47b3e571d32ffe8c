/* log_journal.c - see log_journal.h. */
#include "broker/log/journal/log_journal.h"

#include "broker/log/append.h"
#include "broker/log/format/small_file.h"
#include "broker/log/journal/append_buffer.h"
#include "broker/log/state.h"
#include "common/base/mark.h"

struct journal_pin {
	int64_t lap; /* 0: none */
	int64_t end_offset;
};
struct log_journal {
	struct journal *journal;
	struct uuid id; /* entries with it may be replayed; zero: none may */
	int64_t base;   /* of the segment that the id is good for */
	int64_t at;     /* its bytes are durable up to here */
	int64_t durable_end;
	int64_t cached_from, cached_until_ms; /* later bytes are too young to be evicted */
	bool is_enrolled;                     /* the id is known to be in its file */
	bool is_enrolling;                    /* by the flush under way */
	bool is_writing;
	struct journal_pin pins[2]; /* by half */
};

int64_t plog_durable_end(const struct plog *l)
{
	if (l->home.loan)
		return l->home.loan->durable_end;
	return i64_max(l->recovery_point, l->journal ? l->journal->durable_end : 0);
}

static void release_pins(struct log_journal *lj, int64_t synced_end)
{
	for (size_t i = 0; i < ARRAY_LEN(lj->pins); i++) {
		if (lj->pins[i].lap == 0 || lj->pins[i].end_offset > synced_end)
			continue;
		journal_unpin(lj->journal, lj->pins[i].lap);
		lj->pins[i].lap = 0;
	}
}

bool plog_pins_journal(const struct plog *l)
{
	return l->journal && (l->journal->pins[0].lap > 0 || l->journal->pins[1].lap > 0);
}

bool plog_pins_old_lap(const struct plog *l)
{
	return l->journal && l->journal->pins[(journal_lap(l->journal->journal) + 1) % 2].lap > 0;
}

/* ---- enrolling ------------------------------------------------------------------------------- */

static bool is_enrolled(const struct plog *l)
{
	return l->journal && l->journal->is_enrolled && l->journal->base == l->v[l->n - 1].base;
}

void plog_enrol(struct plog *l, struct plog_flush *f, struct journal *journal)
{
	if (is_enrolled(l) || f->active_bytes == 0)
		return;
	if (!l->journal)
		l->journal = mem_alloc(sizeof(*l->journal));
	ASSERT(!l->journal->journal || l->journal->journal == journal);
	l->journal->journal = journal;
	l->journal->is_enrolling = true;
	f->journal_id = prng_uuid(&l->home.env->prng);
}

/* The segments are synced, so whichever id a crash leaves, no entry is needed.  It never leaves a
 * part of one, which a replay takes for damage.  ERR_NOT_FOUND: the directory is gone. */
enum err plog_write_journal_id(struct plog_flush *f)
{
	char text[UUID_TEXT];
	enum err e;

	if (uuid_is_zero(f->journal_id))
		return ERR_OK;
	uuid_text(f->journal_id, text);
	e = small_file_write(f->env, f->dir, JOURNAL_ID_FILE, text, strlen(text));
	if (e)
		f->journal_id = (struct uuid){ { 0 } };
	return plog_is_shortage(e) || e == ERR_NOT_FOUND ? ERR_OK : e;
}

void plog_journal_note_flush(struct plog *l, const struct plog_flush *f)
{
	struct log_journal *lj = l->journal;

	if (!lj)
		return;
	release_pins(lj, l->recovery_point);
	if (lj->is_enrolling && !uuid_is_zero(f->journal_id)) {
		lj->id = f->journal_id;
		lj->base = f->active_base;
		lj->at = 0;
		lj->is_enrolled = true;
	}
	lj->is_enrolling = false;
	if (lj->base == f->active_base)
		lj->at = i64_max(lj->at, f->active_bytes);
}

/* ---- writing --------------------------------------------------------------------------------- */

/* A replay creates no files, so a changed name takes a flush. */
bool plog_can_journal(const struct plog *l)
{
	const struct segment *s = &l->v[l->n - 1];

	if (l->failed || !is_enrolled(l) || l->journal->is_writing || !s->file)
		return false;
	if (l->names_changed || (l->flush && l->flush->names_changed))
		return false;
	return s->bytes > l->journal->at &&
	       s->bytes - l->journal->at <= journal_entry_max(l->journal->journal);
}

/* The journal takes one entry of a log at a time.  A full copy-on-write disk could refuse both the
 * entry and the buffer, after the append has succeeded. */
bool plog_may_buffer(const struct plog *l)
{
	return is_enrolled(l) && !l->journal->is_writing &&
	       journal_writes_in_place(l->journal->journal);
}

bool plog_is_entry_cached(struct plog *l)
{
	struct log_journal *lj = l->journal;
	const struct segment *s = plog_active(l);
	int64_t now_ms = env_mono_ms(l->home.env);
	bool is_young = lj->at >= lj->cached_from && now_ms < lj->cached_until_ms;

	lj->cached_from = s->bytes;
	lj->cached_until_ms = now_ms + PAGE_CACHED_MS;
	return is_young || !s->file->ops->is_warm ||
	       s->file->ops->is_warm(s->file, lj->at, s->bytes - lj->at);
}

void plog_journal_begin(struct plog *l, struct journal_write *w)
{
	struct log_journal *lj = l->journal;
	const struct segment *s = plog_active(l);

	ASSERT(plog_can_journal(l));
	*w = (struct journal_write){ .entry = { .id = lj->id,
						.base = s->base,
						.at = lj->at,
						.n = (int32_t)(s->bytes - lj->at),
						.name = str_of(strrchr(l->dir, '/') + 1) },
				     .segment = file_get(s->file),
				     .end_offset = l->end };
	lj->is_writing = true;
}

bool plog_journal_end(struct plog *l, struct journal_write *w)
{
	struct log_journal *lj = l->journal;
	struct journal_pin *pin = &lj->pins[w->lap % 2];

	file_put(w->segment);
	lj->is_writing = false;
	if (w->lap == 0)
		return false;
	if (!lj->is_enrolled || !uuid_eq(lj->id, w->entry.id)) {
		MARK(journal_write_revoked_in_flight);
		journal_unpin(lj->journal, w->lap);
		return false;
	}
	if (pin->lap > 0)
		journal_unpin(lj->journal, pin->lap); /* one pin for each half is enough */
	*pin = (struct journal_pin){ w->lap, w->end_offset };
	release_pins(lj, l->recovery_point); /* a flush may have overtaken it */
	lj->at = i64_max(lj->at, w->entry.at + w->entry.n);
	lj->durable_end = w->end_offset;
	return true;
}

bool plog_is_journaling(const struct plog *l)
{
	return l->journal && l->journal->is_writing;
}

/* ---- revoking -------------------------------------------------------------------------------- */

enum err plog_remove_journal_id(struct env *env, const char *dir)
{
	enum err e = small_file_remove(env, dir, JOURNAL_ID_FILE);

	return e ? e : env->files->sync_dir(env, dir);
}

/* Not a flush, because one may be under way.  The marker (sync_marker.c) is left to the next. */
static enum err sync_journaled_segment(struct plog *l)
{
	struct segment *s = &l->v[plog_segment_of(l, l->journal->base)];
	enum err e;

	if (!plog_pins_journal(l) || !s->dirty)
		return ERR_OK;
	if ((e = plog_sync_begins(l->home.env, l->dir)))
		return e;
	e = s->file->ops->sync(s->file);
	return e ? plog_fail_midway(l, e) : ERR_OK;
}

enum err plog_revoke_journal(struct plog *l, int64_t below)
{
	struct log_journal *lj = l->journal;
	enum err e;

	if (!lj)
		return ERR_OK;
	lj->is_enrolling = false;
	if (uuid_is_zero(lj->id) || lj->base >= below)
		return ERR_OK;
	if ((e = plog_write_buffer(l)))
		return e;
	MARK(journal_id_revoked);
	lj->is_enrolled = false;
	if ((e = sync_journaled_segment(l)) || (e = plog_remove_journal_id(l->home.env, l->dir)))
		return plog_fail(l, e);
	lj->id = (struct uuid){ { 0 } };
	release_pins(lj, INT64_MAX);
	return ERR_OK;
}

void plog_journal_note_cut(struct plog *l)
{
	if (l->journal)
		l->journal->durable_end = i64_min(l->journal->durable_end, l->end);
}

/* If the file stays, a replay writes what the segment has already. */
void plog_journal_close(struct plog *l)
{
	if (l->journal)
		(void)!small_file_remove(l->home.env, l->dir, JOURNAL_ID_FILE);
}

void plog_journal_free(struct plog *l)
{
	if (l->journal)
		release_pins(l->journal, INT64_MAX);
	mem_free(l->journal);
}
