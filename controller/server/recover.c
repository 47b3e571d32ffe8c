/* recover.c - see recover.h.
 *
 *   recover_open   lock, log and snapshot folded into an image, term and promise of quorum-state
 *   recover_write  copy all files aside, then write the snapshot
 *
 * A snapshot behind the log's end replaces the log: the next start removes the old files, as after
 * a snapshot from a leader.  quorum-state may keep its older term and voters, for the newest set
 * and the highest term count. */
#include "controller/server/recover.h"

#include <stdio.h>

#include "common/base/log.h"
#include "common/base/uuid_pb.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"
#include "common/meta/producer_id_range.h"
#include "controller/server/mlog/mlog_disk.h"
#include "controller/server/mlog/quorum_state.h"

/* How far the lost controllers can have been ahead, and more. */
#define OFFSETS_AHEAD 1000000
#define EPOCHS_AHEAD 1000
#define PRODUCERS_AHEAD 1000000
#define REMOTE_VERSIONS_AHEAD (1 << 24) /* of 32 bits */
#define OLD_TIMES 100                   /* as far, from a state of any age */

#define NAMES_MAX 4096
#define COPY_BYTES (1 << 20)

struct reading {
	struct recover *to;
	struct arena arena;
};
struct names {
	char v[NAMES_MAX][64];
	int n;
	bool is_cut;
};

static enum err read_log(struct recover *, int64_t *end, char *why, size_t cap);
static enum err read_state(struct recover *, int64_t end, char *why, size_t cap);
static enum err copy_all(struct recover *);

enum err recover_open(struct env *env, const char *dir, struct recover *r, char *why, size_t cap)
{
	enum err e = recover_open_any(env, dir, r, why, cap);

	if (e != ERR_OK || r->image->n_voters > 0)
		return e;
	if ((e = meta_dir_check_complete(env, dir, why, cap)) == ERR_OK) {
		(void)snprintf(why, cap,
			       "%s has no metadata of a quorum: there is nothing to recover from",
			       dir);
		e = ERR_NOT_FOUND;
	}
	recover_close(r);
	return e;
}

/* The metadata of an interrupted recovery is written again, above its own numbers. */
static void forget_image(struct recover *r)
{
	r->seen = history_position_of(r->image);
	image_put(r->image);
	r->image = image_new();
}

enum err recover_open_any(struct env *env, const char *dir, struct recover *r, char *why,
			  size_t cap)
{
	int64_t end = 0;
	enum err e;

	*r = (struct recover){ .env = env, .dir = dir, .last_ms = -1 };
	if ((e = meta_dir_find(env, dir, &r->home, &r->id, why, cap)) != ERR_OK)
		return e;
	r->image = image_new();
	if ((e = uuid_parse(str_of(r->home.directory_id), &r->directory)) != ERR_OK)
		(void)snprintf(why, cap, "%s/meta.properties: directory.id is not a valid id", dir);
	if (e == ERR_OK)
		e = read_log(r, &end, why, cap);
	if (e == ERR_OK)
		e = read_state(r, end, why, cap);
	if (e == ERR_OK && meta_dir_check_complete(env, dir, why, cap) != ERR_OK)
		forget_image(r);
	if (e != ERR_OK)
		recover_close(r);
	(void)snprintf(r->copy, sizeof(r->copy), "%s/before-recovery-%lld", dir, (long long)end);
	return e;
}

void recover_close(struct recover *r)
{
	image_put(r->image);
	r->image = NULL;
	meta_dir_close(&r->home);
}

/* A record that makes no sense here is passed over, as on a controller that runs. */
static void take_record(void *arg, const struct mlog_head *h, const uint8_t *at, bool is_snapshot)
{
	struct reading *in = arg;
	struct recover *r = in->to;
	Weir__MetadataRecord *m = mlog_unpack(&in->arena, at, h->size);

	(void)is_snapshot;
	r->image->offset = h->offset;
	r->term = i64_max(r->term, h->epoch);
	if (m != NULL) {
		if (image_apply(r->image, m) != ERR_OK)
			log_warn("controller", "a metadata record cannot be applied",
				 F_I64("offset", h->offset));
		if (m->has_time_ms)
			r->last_ms = m->time_ms;
	}
	arena_reset(&in->arena);
}

static enum err read_log(struct recover *r, int64_t *end, char *why, size_t cap)
{
	struct reading in = { .to = r };
	struct mlog_found found;
	enum err e;

	arena_init(&in.arena, (size_t)64 << 20);
	e = mlog_look(r->env, r->dir, take_record, &in, &found, why, cap);
	arena_fini(&in.arena);
	*end = r->image->offset = found.end;
	return e;
}

static enum err read_state(struct recover *r, int64_t end, char *why, size_t cap)
{
	struct quorum_state_file file;
	Weir__QuorumState *state;
	struct arena arena;
	enum err e;

	arena_init(&arena, 1 << 20);
	e = quorum_state_look(r->env, r->dir, &file, &arena, &state, why, cap);
	if (e == ERR_OK && (state == NULL ? r->image->n_voters > 0 : end < file.log_end)) {
		(void)snprintf(why, cap,
			       "%s: %s: restore the missing files, or use the directory of another "
			       "controller",
			       r->dir,
			       state == NULL ? "quorum-state is missing"
					     : "the metadata log ends before what was on disk");
		e = ERR_CORRUPT;
	}
	if (e == ERR_OK && state != NULL)
		r->term = i64_max(r->term, state->term);
	r->has_lost_end = end < file.synced_end;
	r->is_member = e == ERR_OK && state != NULL;
	quorum_state_close(&file);
	arena_fini(&arena);
	return e;
}

bool recover_is_alone(const struct recover *r)
{
	const struct image_voter *v = r->image->voters;

	return r->image->n_voters == 1 && v->id == r->id && uuid_eq(v->directory, r->directory);
}

static bool has_named_user(const struct meta_rows *users)
{
	for (int32_t i = 0; i < meta_rows_n(users); i++)
		if (user_at(users, i)->name.n > 0)
			return true;
	return false;
}

/* The row without a name is the cluster's secret, from which unknown users get their salts. */
static struct meta_rows *keep_known_users(const struct meta_rows *with_keys,
					  const struct meta_rows *current)
{
	struct meta_rows *kept = NULL;

	for (int32_t i = 0; with_keys && i < with_keys->n; i++) {
		Weir__UserRecord m = user_record(user_at(with_keys, i));
		bool is_current = m.name[0] == 0;

		for (int32_t k = 0; current && k < current->n && !is_current; k++)
			is_current =
				str_eq(user_at(current, k)->name, user_at(with_keys, i)->name) &&
				user_at(current, k)->mechanism == m.mechanism;
		if (is_current && users_apply(&kept, &m) != ERR_OK)
			log_warn("controller", "a user could not be kept", F_Z("user", m.name));
	}
	if (has_named_user(kept) || !has_named_user(current))
		return kept;
	/* Nobody could log in, and the first user is created again only without the secret. */
	meta_rows_put(kept);
	return NULL;
}

static bool has_same_source(const Weir__MirrorRecord *a, const Weir__MirrorRecord *b)
{
	for (size_t i = 0; a->n_bootstrap == b->n_bootstrap && i < a->n_bootstrap; i++)
		if (strcmp(a->bootstrap[i], b->bootstrap[i]) != 0)
			return false;
	return a->n_bootstrap == b->n_bootstrap;
}

/* A mirror whose options are lost is paused, or brokers would connect without TLS. */
static void keep_source_options(const struct image *with_options, struct image *im)
{
	for (int32_t i = 0; i < meta_rows_n(im->mirrors); i++) {
		Weir__MirrorRecord m = *mirror_at(im, i);
		const Weir__MirrorRecord *known =
			with_options != NULL ? mirror_find(with_options, str_of(m.name)) : NULL;

		if (!mirror_lacks_options(&m))
			continue;
		if (known != NULL && has_same_source(known, &m))
			m.source_options = known->source_options;
		if (mirror_lacks_options(&m))
			m.has_is_paused = m.is_paused = true;
		ASSERT(mirrors_apply(&im->mirrors, &m) == ERR_OK);
	}
}

void recover_replace(struct recover *r, struct image *im, const char *cluster_id)
{
	bool is_same_cluster = r->image != NULL && strcmp(cluster_id, r->home.cluster_id) == 0;
	struct meta_rows *users =
		is_same_cluster ? keep_known_users(r->image->users, im->users) : NULL;

	meta_rows_put(im->users);
	im->users = users;
	keep_source_options(is_same_cluster ? r->image : NULL, im);
	if (r->image != NULL)
		r->seen = history_position_max(r->seen, history_position_of(r->image));
	r->term = i64_max(r->term, im->controller_epoch);
	(void)snprintf(r->cluster_id, sizeof(r->cluster_id), "%s", cluster_id);
	image_put(r->image);
	r->image = im;
}

/* ---- writing --------------------------------------------------------------------------------- */

static enum err vote_alone(struct recover *r)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__VotersRecord voters = WEIR__VOTERS_RECORD__INIT;
	Weir__Voter self = WEIR__VOTER__INIT, *list = &self;
	char host[256] = "";

	self.id = r->id;
	self.directory_id = uuid_bytes(&r->directory);
	self.host = host; /* none for one that only watched: it says itself where it is */
	for (int32_t i = 0; i < r->image->n_voters; i++)
		if (r->image->voters[i].id == r->id) {
			(void)snprintf(host, sizeof(host), "%s", r->image->voters[i].host);
			self.port = r->image->voters[i].port;
		}
	voters.voters = &list;
	voters.n_voters = 1;
	m.body_case = WEIR__METADATA_RECORD__BODY_VOTERS;
	m.voters = &voters;
	return image_apply(r->image, &m);
}

/* Readers of the store trust the highest id, so new ones must exceed those of the lost records.
 * Those may include an undelete, so a deleted topic of an old state stays until it is purged. */
static void advance_remote_logs(struct image *im, bool is_old)
{
	for (int32_t i = 0; i < meta_rows_n(im->remote_logs); i++) {
		Weir__RemoteLogRecord m = remote_log_make_record(meta_rows_at(im->remote_logs, i));

		m.version += i64_min(REMOTE_VERSIONS_AHEAD, (UINT32_MAX - m.version) / 2);
		m.description = 0;
		if (is_old && m.deleted_ms != 0 && m.trash_ms != 0)
			m.trash_ms = INT64_MAX;
		ASSERT(remote_logs_apply(&im->remote_logs, &m) == ERR_OK);
	}
}

/* What brokers have heard of the lost controllers is older than all that they hear from now on. */
static void go_ahead(struct recover *r)
{
	struct image *im = r->image;
	struct history_position start = history_position_max(r->seen, history_position_of(im));
	const char *cluster_id = r->cluster_id[0] ? r->cluster_id : r->home.cluster_id;
	int64_t times = r->is_old ? OLD_TIMES : 1;

	for (int32_t i = 0; i < im->n_topics; i++) /* an adopted image was not made of records */
		for (int32_t n = 0; n < image_topic_at(im, i)->n_partitions; n++) {
			const struct image_partition *p = image_partition(image_topic_at(im, i), n);

			start.highest_epoch = i64_max(start.highest_epoch,
						      i32_max(p->leader_epoch, p->partition_epoch));
		}
	start.offset += times * OFFSETS_AHEAD;
	start.epoch = i64_max(start.epoch, r->term) + times * EPOCHS_AHEAD;
	/* Epochs have 32 bits: near their end the step takes half of what is left. */
	start.highest_epoch += i64_min(times * EPOCHS_AHEAD, (INT32_MAX - start.highest_epoch) / 2);
	/* The lost records may include the step into the cluster's own range. */
	start.next_producer_id =
		i64_max(start.next_producer_id, producer_id_find_first(str_of(cluster_id)));
	start.next_producer_id += times * PRODUCERS_AHEAD;
	im->offset = start.offset;
	im->next_producer_id = start.next_producer_id;
	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t n = 0; n < image_topic_at(im, i)->n_partitions; n++) {
			struct image_partition p = *image_partition(image_topic_at(im, i), n);

			if (r->is_adoption)
				p.adoption_epoch = (int32_t)start.highest_epoch;
			else
				p.adoption_epoch = history_find_adoption_epoch(im, p.adoption_epoch,
									       p.leader_epoch);
			p.leader_epoch = p.partition_epoch = (int32_t)start.highest_epoch;
			image_set_partition(im, i, n, &p);
		}
	im->history = (struct history){ .recovered = start };
}

static void dump(void *state, void (*each)(void *arg, const Weir__MetadataRecord *), void *arg)
{
	image_dump(state, each, arg);
}

static enum err write_state(struct recover *r)
{
	go_ahead(r);
	advance_remote_logs(r->image, r->is_old);
	return mlog_write_snapshot(r->env, r->dir, r->image->offset,
				   r->image->history.recovered.epoch, dump, r->image);
}

/* The cluster's id comes last: with it and without the state, brokers would be told that they have
 * no topics. */
static enum err write_state_and_id(struct recover *r, const char *cluster_id)
{
	enum err e = meta_dir_begin_recovery(r->env, r->dir, r->id, str_of(cluster_id), &r->home);

	if (e == ERR_OK)
		e = write_state(r);
	return e != ERR_OK ? e : meta_dir_end_recovery(r->env, r->dir);
}

enum err recover_write(struct recover *r, char *why, size_t cap)
{
	bool keeps_id = r->cluster_id[0] == 0 || strcmp(r->cluster_id, r->home.cluster_id) == 0;
	enum err e = copy_all(r);

	if (e != ERR_OK) {
		(void)snprintf(why, cap, "%s cannot be written: %s; nothing was changed", r->copy,
			       err_text(e));
		return e;
	}
	if (r->is_member)
		e = vote_alone(r);
	else
		r->image->n_voters = 0; /* see recover_write_new */
	if (e == ERR_OK)
		e = keeps_id ? write_state(r) : write_state_and_id(r, r->cluster_id);
	if (e != ERR_OK)
		(void)snprintf(
			why, cap,
			"%s: the new state cannot be written: %s; its former files are in %s",
			r->dir, err_text(e), r->copy);
	return e;
}

/* A controller whose log names no voters makes itself the only one (quorum_boot.c). */
enum err recover_write_new(struct recover *r, char *why, size_t cap)
{
	const struct meta_dir of = r->home;
	enum err e = meta_dir_open(r->env, r->dir, r->id, STR(""), &r->home, why, cap);

	if (e != ERR_OK)
		return e;
	r->image->n_voters = 0;
	if (r->cluster_id[0] == 0)
		(void)snprintf(r->cluster_id, sizeof(r->cluster_id), "%s", of.cluster_id);
	e = write_state_and_id(r, r->cluster_id);
	if (e != ERR_OK)
		(void)snprintf(why, cap, "%s cannot be written: %s; empty it before the next try",
			       r->dir, err_text(e));
	return e;
}

static void take_name(void *arg, const struct file_name *f)
{
	struct names *to = arg;

	if (f->is_dir || strcmp(f->name, ".lock") == 0 || strcmp(f->name, META_DIR_PENDING) == 0)
		return;
	if (to->n == NAMES_MAX || strlen(f->name) >= sizeof(to->v[0]))
		to->is_cut = true;
	else
		(void)snprintf(to->v[to->n++], sizeof(to->v[0]), "%s", f->name);
}

static enum err copy_bytes(struct file *from, struct file *to)
{
	uint8_t *chunk = mem_alloc(COPY_BYTES);
	size_t got = COPY_BYTES;
	enum err e = ERR_OK;

	for (int64_t at = 0; e == ERR_OK && got == COPY_BYTES; at += COPY_BYTES) {
		e = from->ops->read(from, chunk, COPY_BYTES, at, &got);
		if (e == ERR_OK && got > 0)
			e = to->ops->writev(to, &(struct file_iov){ chunk, got }, 1, at);
	}
	mem_free(chunk);
	return e == ERR_OK ? to->ops->sync(to) : e;
}

static enum err copy_file(struct recover *r, const char *name)
{
	const struct files_ops *files = r->env->files;
	struct file *from = NULL, *to = NULL;
	char path[4096 + 64];
	enum err e;

	(void)snprintf(path, sizeof(path), "%s/%s", r->dir, name);
	if ((e = files->open(r->env, path, FILE_READ, &from)) != ERR_OK)
		return e;
	(void)snprintf(path, sizeof(path), "%s/%s", r->copy, name);
	e = files->open(r->env, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE | FILE_SECRET, &to);
	if (e == ERR_OK) {
		e = copy_bytes(from, to);
		file_put(to);
	}
	file_put(from);
	return e;
}

static enum err copy_all(struct recover *r)
{
	const struct files_ops *files = r->env->files;
	struct names *names = mem_alloc(sizeof(*names));
	enum err e = files->list(r->env, r->dir, take_name, names);

	if (e == ERR_OK && names->is_cut)
		e = ERR_LIMIT;
	if (e == ERR_OK)
		e = files->mkdir(r->env, r->copy);
	for (int i = 0; e == ERR_OK && i < names->n; i++)
		e = copy_file(r, names->v[i]);
	if (e == ERR_OK)
		e = files->sync_dir(r->env, r->copy);
	if (e == ERR_OK)
		e = files->sync_dir(r->env, r->dir);
	mem_free(names);
	return e;
}
