/* kraft_log.c - see kraft_log.h.
 *
 *   OFFSET-EPOCH.checkpoint    the state before that offset, as batches (KIP-630)
 *   OFFSET.log                 segments, as of any partition
 *   quorum-state               JSON; has the voters where the log does not */
#include "controller/cli/offline/kraft_log.h"

#include "broker/log/compact/compact_read.h"
#include "broker/log/check/verify.h"
#include "common/wire/segment_check.h"

#define WINDOW_BYTES (1 << 20)
#define STATE_BYTES_MAX 65536
#define SNAPSHOT ".checkpoint"
#define VOTER "\"voterId\""
enum { OFFSET_DIGITS = 20, EPOCH_DIGITS = 10 };
enum part { PART_SNAPSHOT, PART_SEGMENT, PART_LAST };

struct reading {
	struct kraft *k;
	struct env *env;
	const char *dir;
};

static const char *take_batch(struct kraft *k, const struct batch *b, enum part part)
{
	int64_t from = k->end;

	if (part == PART_SNAPSHOT) /* its offsets are its own */
		return kraft_batch(k, b, 0);
	if (b->base_offset > from)
		return "earlier records are missing from both the segments and the snapshot";
	k->end = i64_max(from, batch_last_offset(b) + 1);
	k->epoch = i32_max(k->epoch, b->leader_epoch);
	if (!(b->attributes & BATCH_CONTROL))
		k->active_epoch = i32_max(k->active_epoch, b->leader_epoch);
	return kraft_batch(k, b, from);
}

/* Less than a batch is left, or nothing but zeros where it would begin. */
static bool ends_torn(const struct compact_reader *r)
{
	static const uint8_t zeros[BATCH_HEADER_BYTES];
	const uint8_t *at = r->window + (r->at - r->window_at);
	struct batch b;

	if (r->bytes - r->at < BATCH_HEADER_BYTES || memcmp(at, zeros, sizeof(zeros)) == 0)
		return true;
	return batch_view(&b, at, BATCH_HEADER_BYTES) == BATCH_OK && b.size > r->bytes - r->at;
}

static bool read_bytes(void *arg, enum segment_file which, int64_t at, void *to, size_t n)
{
	struct file *file = arg;
	size_t got;

	(void)which;
	return file->ops->read(file, to, n, at, &got) == ERR_OK && got == n;
}

static bool may_hide_batch(const struct compact_reader *r)
{
	struct segment_source from = { .arg = r->file,
				       .size[SEGMENT_LOG] = r->bytes,
				       .read = read_bytes };

	return segment_may_hide_batch(&from, r->at, r->next_offset);
}

static const char *read_batches(struct kraft *k, struct compact_reader *r, enum part part)
{
	const char *why = NULL;
	struct batch b;

	while (!why)
		switch (compact_read_next(r, &b)) {
		case READ_BATCH: why = take_batch(k, &b, part); break;
		case READ_MORE: why = compact_read_fill(r) ? "it cannot be read" : NULL; break;
		case READ_END: return NULL;
		case READ_BAD:
			return part == PART_LAST && ends_torn(r) && !may_hide_batch(r)
				       ? NULL
				       : "it is damaged";
		}
	return why;
}

static const char *read_file(struct reading *in, const char *name, int64_t base, enum part part)
{
	const char *path = arena_printf(&in->k->mem, "%s/%s", in->dir, name).at;
	const char *why = "it cannot be read";
	struct compact_reader r;

	compact_read_init(&r, WINDOW_BYTES);
	r.base = base;
	if (in->env->files->open(in->env, path, FILE_READ, &r.file) == ERR_OK &&
	    r.file->ops->size(r.file, &r.bytes) == ERR_OK)
		why = read_batches(in->k, &r, part);
	compact_read_fini(&r);
	return why ? arena_printf(&in->k->mem, "%s, near byte %lld: %s", path, (long long)r.at, why)
			       .at
		   : NULL;
}

static const char *read_snapshot(struct reading *in, const struct verify_names *names)
{
	for (int32_t i = names->n - 1; i >= 0; i--) {
		const char *name = names->v[i].name, *suffix = strchr(name, '.');

		if (!suffix || suffix - name != OFFSET_DIGITS + 1 + EPOCH_DIGITS ||
		    strcmp(suffix, SNAPSHOT) != 0)
			continue;
		if (parse_i64((struct str){ name, OFFSET_DIGITS }, &in->k->end) ||
		    parse_i32((struct str){ suffix - EPOCH_DIGITS, EPOCH_DIGITS }, &in->k->epoch) ||
		    in->k->end < 0 || in->k->end > INT64_MAX / 2)
			return "the name of its newest snapshot is not an offset and an epoch";
		in->k->active_epoch = in->k->epoch;
		/* The one that formatting leaves is written into the log again. */
		return in->k->end > 0 ? read_file(in, name, 0, PART_SNAPSHOT) : NULL;
	}
	return NULL;
}

/* A segment is read when it is known where it ends. */
static const char *read_segments(struct reading *in, const struct verify_names *names)
{
	const char *name = NULL, *suffix, *why = NULL;
	int64_t base = 0, next;

	for (int32_t i = 0; i < names->n && !why; i++) {
		if (!segment_name(names->v[i].name, &next, &suffix) || strcmp(suffix, ".log") != 0)
			continue;
		if (name && next > in->k->end)
			why = read_file(in, name, base, PART_SEGMENT);
		name = names->v[i].name;
		base = next;
	}
	return why || !name ? why : read_file(in, name, base, PART_LAST);
}

static void read_voters(struct reading *in)
{
	struct image_ids *voters = &in->k->voters;
	char *text;
	size_t n;

	if (small_file_read(in->env, in->dir, "quorum-state", STATE_BYTES_MAX, &text, &n))
		return;
	for (const char *at = text; voters->n < IMAGE_REPLICAS_MAX && (at = strstr(at, VOTER));
	     at++)
		if (parse_i32(small_file_value(str_of(at), VOTER), &voters->v[voters->n]) == ERR_OK)
			voters->n++;
	mem_free(text);
}

const char *kraft_log_read(struct kraft *k, struct env *env, const char *dir)
{
	struct reading in = { k, env, dir };
	struct verify_names names;
	const char *why;

	if (verify_list(&(struct verify){ .env = env }, dir, &names))
		return "its directory cannot be read";
	if (!(why = read_snapshot(&in, &names)))
		why = read_segments(&in, &names);
	if (k->voters.n == 0)
		read_voters(&in);
	verify_names_free(&names);
	return why;
}
