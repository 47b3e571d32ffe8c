/* cmd_adopt.c - weir storage adopt: converts the directories of a stopped Apache Kafka in place.
 * Everything is checked and reported before anything is changed.
 *
 *   open_dir         whose it is; its metadata log, of which the newest one counts (kraft.h)
 *   look_at_dir      every byte of its partitions (check/verify.h), and whose they are
 *   carry_out        broker/log/adopt.h; with --into the first controller's directory */
#include "broker/log/adopt.h"
#include "broker/log/format/epoch_file.h"
#include "broker/log/format/logdir.h"
#include "broker/log/format/meta_properties.h"
#include "broker/log/format/partition_meta.h"
#include "broker/log/check/verify.h"
#include "common/env/files_posix.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/json.h"
#include "controller/cli/offline/kraft_log.h"
#include "controller/cli/offline/log_dirs.h"
#include "controller/cli/offline/new_quorum.h"
#include "controller/cli/base/out.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define DIR_BYTES_MAX 512
#define SECRET_BYTES 32

struct kafka_dir {
	const char *path;
	struct meta_properties whose;
	struct verify_names names;
	struct file *lock;
	bool has_metadata, has_replicas;
};
struct unfit { /* see struct verify */
	struct unfit *next;
	const char *dir;
	int64_t base;
};
struct adoption {
	struct cli *cli;
	struct env env;
	struct kafka_dir dirs[CLI_ARGS_MAX];
	struct kraft kraft;
	const char *from; /* where that was read */
	struct verify verify;
	struct unfit *unfit;
	int64_t n_indexes, n_risks;
	struct recover into; /* dir NULL: no controller is made */
};

static const char *below(struct adoption *a, const char *dir, const char *name)
{
	return arena_printf(&a->cli->mem, "%s/%s", dir, name).at;
}

/* What may cost records that Kafka has acknowledged. */
static void risk(struct adoption *a, const char *what, struct str why)
{
	kraft_leave(&a->kraft, str_of(what), arena_printf(&a->cli->mem, "RISK: %s", why.at).at);
	a->n_risks++;
}

/* ---- metadata -------------------------------------------------------------------------------- */

/* The newest as raft has it: by epoch, then by length. */
static int read_metadata(struct adoption *a, const char *dir)
{
	struct kraft k, *best = &a->kraft;
	const char *why;
	int code = CLI_OK;

	kraft_init(&k);
	if ((why = kraft_log_read(&k, &a->env, dir))) {
		code = cli_fail(a->cli, CLI_FAILED,
				"Kafka's metadata log in %s: %s. Move that log away, and name the "
				"directories of other controllers",
				dir, why);
	} else if (k.epoch > best->epoch || (k.epoch == best->epoch && k.end > best->end)) {
		kraft_fini(best);
		*best = k;
		a->from = dir;
		return CLI_OK;
	}
	kraft_fini(&k);
	return code;
}

/* Held to the end.  Kafka takes the file away when it stops in order; none is made here. */
static bool is_in_use(struct adoption *a, struct kafka_dir *d)
{
	return !files_posix.open(&a->env, below(a, d->path, ".lock"), FILE_READ | FILE_WRITE,
				 &d->lock) &&
	       d->lock->ops->lock(d->lock) == ERR_LOCKED;
}

static int open_dir(struct adoption *a, struct kafka_dir *d, const char *arg)
{
	struct cli *cli = a->cli;
	const char *log;
	int code;

	d->path = log_dirs_path(cli, arg);
	if ((code = new_quorum_is_ours(cli, below(a, d->path, "meta.properties"), "broker")))
		return code;
	if (strlen(d->path) > DIR_BYTES_MAX || log_dirs_unread(d->path) ||
	    meta_properties_read(&a->env, d->path, &d->whose) || !d->whose.cluster_id[0] ||
	    verify_list(&a->verify, d->path, &d->names))
		return cli_fail(cli, CLI_MISSING,
				"%s has no readable meta.properties: name the directories of "
				"Kafka's log.dirs and metadata.log.dir, and omit new, empty ones",
				d->path);
	if (strcmp(d->whose.cluster_id, a->dirs[0].whose.cluster_id) != 0)
		return cli_fail(cli, CLI_FAILED, "%s belongs to cluster %s, and %s to %s", d->path,
				d->whose.cluster_id, a->dirs[0].path, a->dirs[0].whose.cluster_id);
	if (is_in_use(a, d))
		return cli_fail(
			cli, CLI_UNSAFE,
			"%s is in use, or named twice: stop all brokers and controllers first",
			d->path);
	if (verify_has(&d->names, ADOPT_METADATA) && verify_has(&d->names, ADOPT_METADATA_ASIDE))
		return cli_fail(
			cli, CLI_UNSAFE,
			"%s has two metadata logs, because Kafka was started after an adoption: "
			"move the new " ADOPT_METADATA " away, and keep " ADOPT_METADATA_ASIDE,
			d->path);
	log = verify_has(&d->names, ADOPT_METADATA) ? ADOPT_METADATA : ADOPT_METADATA_ASIDE;
	d->has_metadata = verify_has(&d->names, log);
	return d->has_metadata ? read_metadata(a, below(a, d->path, log)) : CLI_OK;
}

/* Only among the logs of a majority one is sure to have all that was decided. */
static void check_majority(struct adoption *a)
{
	const struct image_ids *voters = &a->kraft.voters;
	struct image_ids missing = *voters;

	for (int i = 0; i < a->cli->n_args; i++)
		if (a->dirs[i].has_metadata)
			image_ids_drop(&missing, a->dirs[i].whose.node_id);
	if (2 * missing.n >= voters->n)
		risk(a, a->from,
		     arena_printf(&a->cli->mem,
				  "there may be newer metadata: name the directories of a majority "
				  "of Kafka's controllers (%s), or copies of them",
				  text_of_ids(a->cli, voters->v, voters->n)));
}

static int settle(struct adoption *a)
{
	char secret[SECRET_BYTES];
	const char *why;

	if (!a->from)
		return cli_fail(
			a->cli, CLI_MISSING,
			"no " ADOPT_METADATA
			" with records was found: name Kafka's metadata.log.dir, too. "
			"Migrate a ZooKeeper cluster to KRaft first. A directory that Kafka "
			"has only formatted has nothing to adopt");
	ASSERT(getrandom(secret, sizeof(secret), 0) == sizeof(secret));
	if ((why = kraft_settle(&a->kraft, (struct str){ secret, sizeof(secret) })))
		return cli_fail(a->cli, CLI_FAILED, "%s: %s", a->from, why);
	if (a->into.dir)
		check_majority(a);
	return CLI_OK;
}

/* ---- partitions ------------------------------------------------------------------------------ */

static void take_fault(void *arg, const char *path, int64_t at, const char *what)
{
	struct adoption *a = arg;

	risk(a, path,
	     at < 0 ? str_of(what)
		    : arena_printf(&a->cli->mem, "at byte %" PRId64 ": %s", at, what));
}

static void take_unfit(void *arg, const char *dir, int64_t base)
{
	struct adoption *a = arg;
	struct unfit *u = arena_must(&a->cli->mem, sizeof(*u));

	*u = (struct unfit){ a->unfit, cli_z(a->cli, str_of(dir)), base };
	a->unfit = u;
	a->n_indexes += base >= 0;
}

static bool has_later_leader(struct adoption *a, const char *path, const struct image_partition *p)
{
	struct epoch_entry *v = NULL;
	int32_t n = 0;
	bool has = epoch_file_read(&a->env, path, &v, &n) == ERR_OK && n > 0 &&
		   v[n - 1].epoch > p->leader_epoch;

	mem_free(v);
	return has;
}

static void look_at_partition(struct adoption *a, struct kafka_dir *d, const char *name)
{
	const char *path = below(a, d->path, name);
	const struct image_partition *p;
	const struct image_topic *t;
	struct str topic;
	struct uuid id;
	int32_t number;

	if (!logdir_parse(str_of(name), &topic, &number) || strcmp(name, ADOPT_METADATA) == 0)
		return;
	d->has_replicas = true;
	t = image_topic_named(a->kraft.image, topic);
	p = t ? image_partition(t, number) : NULL;
	if (!p || (partition_meta_read(&a->env, path, &id) == ERR_OK && !uuid_eq(id, t->id)))
		kraft_leave(&a->kraft, str_of(path),
			    "not adopted: the metadata has no such topic; the directory will be "
			    "set aside");
	else if (has_later_leader(a, path, p))
		risk(a, path,
		     STR("it was written after this metadata; has Weir run on it already?"));
	else if (!image_ids_has(&p->replicas, d->whose.node_id))
		kraft_leave(&a->kraft, str_of(path),
			    "not adopted: the partition has moved to other brokers, and this "
			    "replica will be deleted");
}

static bool is_of_topic(struct adoption *a, const char *dir, const char *name, struct uuid topic_id)
{
	struct uuid id;

	return partition_meta_read(&a->env, below(a, dir, name), &id) == ERR_OK &&
	       uuid_eq(id, topic_id);
}

/* Left by a broker that joined an empty cluster.  The adopted partition would start empty. */
static void check_stray(struct adoption *a, const struct kafka_dir *d, const char *stray)
{
	const struct image_partition *p;
	const struct image_topic *t;
	struct str name, topic;
	int32_t number;

	if (!logdir_stray_parse(str_of(stray), &name) || !logdir_parse(name, &topic, &number))
		return;
	t = image_topic_named(a->kraft.image, topic);
	p = t ? image_partition(t, number) : NULL;
	if (!p || !image_ids_has(&p->replicas, d->whose.node_id) ||
	    !is_of_topic(a, d->path, stray, t->id))
		return;
	for (const struct kafka_dir *other = a->dirs; other < a->dirs + a->cli->n_args; other++)
		if (other->whose.node_id == d->whose.node_id &&
		    is_of_topic(a, other->path, cli_z(a->cli, name), t->id))
			return;
	risk(a, below(a, d->path, stray),
	     arena_printf(
		     &a->cli->mem,
		     "the broker's only copy of a current partition was set aside: rename it to %s",
		     cli_z(a->cli, name)));
}

static void look_at_dir(struct adoption *a, struct kafka_dir *d)
{
	enum err e = verify_dir(&a->verify, d->path);

	if (e)
		risk(a, d->path, str_of(err_text(e)));
	for (int32_t i = 0; i < d->names.n; i++)
		if (d->names.v[i].is_dir) {
			look_at_partition(a, d, d->names.v[i].name);
			check_stray(a, d, d->names.v[i].name);
		}
	if (d->has_replicas && a->kraft.image->n_topics == 0)
		risk(a, a->from,
		     STR("it has no topics, so every replica would be set aside: name the "
			 "directories of other controllers"));
}

static bool is_dir_named(const struct adoption *a, struct uuid id)
{
	for (int i = 0; i < a->cli->n_args; i++)
		if (uuid_eq(a->dirs[i].whose.directory_id, id))
			return true;
	return false;
}

/* A recovery would take the gaps in the compacted logs of an omitted directory for damage.  Copies
 * of the metadata alone, and brokers that an earlier run has adopted, need not be complete. */
static void check_dirs_named(struct adoption *a, const struct image_broker *b)
{
	bool has_replicas = false, is_new = false;
	int n_omitted = 0;

	for (const struct kafka_dir *d = a->dirs; d < a->dirs + a->cli->n_args; d++) {
		has_replicas |= d->whose.node_id == b->id && d->has_replicas;
		is_new |= d->whose.node_id == b->id && verify_has(&d->names, ADOPT_METADATA);
	}
	for (int32_t i = 0; has_replicas && is_new && i < b->n_log_dirs; i++)
		n_omitted += !is_dir_named(a, b->log_dirs[i]);
	if (n_omitted > 0)
		risk(a, arena_printf(&a->cli->mem, "broker %d", b->id).at,
		     arena_printf(
			     &a->cli->mem,
			     "%d of its %d log directories are not named: name all of log.dirs",
			     n_omitted, b->n_log_dirs));
}

/* ---- telling --------------------------------------------------------------------------------- */

static int by_key(const void *a, const void *b)
{
	return str_cmp(((const struct strmap_slot *)a)->key, ((const struct strmap_slot *)b)->key);
}

static const struct strmap_slot *sorted_notes(struct adoption *a)
{
	struct strmap_slot *v = arena_must(&a->cli->mem, (a->kraft.left.n + 1) * sizeof(*v));
	size_t n = 0;

	STRMAP_FOR (slot, &a->kraft.left)
		v[n++] = *slot;
	qsort(v, n, sizeof(*v), by_key);
	return v;
}

static bool renames_metadata(const struct adoption *a)
{
	for (int i = 0; i < a->cli->n_args; i++)
		if (verify_has(&a->dirs[i].names, ADOPT_METADATA))
			return true;
	return false;
}

static void tell_plan(struct adoption *a)
{
	const struct image *im = a->kraft.image;
	struct cli *cli = a->cli;

	printf("cluster %s will be adopted by Weir\n"
	       "metadata         %s, up to offset %" PRId64 ", written %s\n"
	       "adopted          topics: %d, brokers: %d, users: %d, ACLs: %d, quotas: %d\n"
	       "checked          replicas: %" PRId64
	       ", %s; ending in an interrupted write: %" PRId64 "\n"
	       "will change      indexes of %" PRId64
	       " segments; compacted logs get a marker file%s\n"
	       "not read         Kafka's properties files: copy retention and other defaults from "
	       "them to Weir's\n",
	       text_of_user(cli, a->dirs[0].whose.cluster_id), text_of_user(cli, a->from),
	       im->offset - 1, text_of_time(cli, a->kraft.last_ms), im->n_topics, im->n_brokers,
	       new_quorum_users(im), im->acls ? im->acls->n : 0, im->quotas ? im->quotas->n : 0,
	       a->verify.partitions, text_of_bytes(cli, a->verify.bytes), a->verify.torn,
	       a->n_indexes, renames_metadata(a) ? "; " ADOPT_METADATA " is renamed" : "");
	for (const struct strmap_slot *s = sorted_notes(a); s->value; s++)
		printf("%s: %s\n", text_of_user_str(cli, s->key), text_of_user(cli, s->value));
	(void)fflush(stdout);
}

static void tell_json(struct adoption *a)
{
	const struct image *im = a->kraft.image;
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("Adoption"));
	json_i64(&j, "version", 1);
	json_str(&j, "cluster_id", str_of(a->dirs[0].whose.cluster_id));
	json_str(&j, "metadata", str_of(a->from));
	json_i64(&j, "offset", im->offset - 1);
	json_i64(&j, "topics", im->n_topics);
	json_i64(&j, "brokers", im->n_brokers);
	json_i64(&j, "users", new_quorum_users(im));
	json_i64(&j, "acls", im->acls ? im->acls->n : 0);
	json_i64(&j, "quotas", im->quotas ? im->quotas->n : 0);
	json_i64(&j, "replicas", a->verify.partitions);
	json_i64(&j, "bytes", a->verify.bytes);
	json_i64(&j, "indexes", a->n_indexes);
	json_i64(&j, "risks", a->n_risks);
	json_array(&j, "notes");
	for (const struct strmap_slot *s = sorted_notes(a); s->value; s++) {
		json_object(&j, NULL);
		json_str(&j, "what", s->key);
		json_str(&j, "note", str_of(s->value));
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
	json_end(&j);
}

/* ---- doing it -------------------------------------------------------------------------------- */

static int stop_at(struct adoption *a, const char *dir, enum err e)
{
	return cli_fail(a->cli, CLI_FAILED,
			"%s: %s; fix that and run the same command again to resume", dir,
			err_text(e));
}

static int carry_out(struct adoption *a)
{
	struct recover *r = &a->into;
	enum err e;

	for (const struct unfit *u = a->unfit; u; u = u->next)
		if ((e = adopt_fit(&a->env, u->dir, u->base)))
			return stop_at(a, u->dir, e);
	for (int i = 0; i < a->cli->n_args; i++)
		if ((e = adopt_dir(&a->env, a->dirs[i].path, a->dirs[i].whose.cluster_id,
				   a->kraft.active_epoch)))
			return stop_at(a, a->dirs[i].path, e);
	if (!r->dir) {
		if (out_is_for_people(a->cli))
			puts("done. Weir's brokers can start on these directories once there is a "
			     "controller: --into creates the first one");
		return CLI_OK;
	}
	r->image = image_get(a->kraft.image);
	r->term = a->kraft.epoch;
	r->is_adoption = true;
	snprintf(r->home.cluster_id, sizeof(r->home.cluster_id), "%s", a->dirs[0].whose.cluster_id);
	return new_quorum_write(a->cli, r);
}

static int adopt(struct adoption *a)
{
	struct cli *cli = a->cli;
	const char *into = cli_flag(cli, "into");
	int code = CLI_OK;

	if (into || cli_flag(cli, "id"))
		code = new_quorum_place(cli, into ? into : "", &a->into);
	for (int i = 0; i < cli->n_args && !code; i++)
		code = open_dir(a, &a->dirs[i], cli->args[i]);
	if (code || (code = settle(a)))
		return code;
	for (int i = 0; i < cli->n_args; i++)
		look_at_dir(a, &a->dirs[i]);
	for (int32_t i = 0; i < a->kraft.image->n_brokers; i++)
		check_dirs_named(a, a->kraft.image->brokers[i]);
	(out_is_for_people(cli) ? tell_plan : tell_json)(a);
	if (a->n_risks > 0 && !cli_switch(cli, "accept-loss"))
		return cli_fail(cli, CLI_UNSAFE,
				"the items marked RISK may lose records, so nothing was changed: "
				"fix them, or add --accept-loss");
	if (cli_switch(cli, "dry-run"))
		return CLI_OK;
	code = confirm(cli, "adopt cluster", a->dirs[0].whose.cluster_id,
		       "renaming " ADOPT_METADATA_ASIDE " back, before Weir is started,");
	return code ? code : carry_out(a);
}

int cmd_storage_adopt(struct cli *cli)
{
	struct adoption *a = arena_must(&cli->mem, sizeof(*a));
	int code;

	a->cli = cli;
	a->env.files = &files_posix;
	a->into.env = &a->env;
	a->verify = (struct verify){
		.env = &a->env, .arg = a, .fault = take_fault, .unfit = take_unfit
	};
	kraft_init(&a->kraft);
	code = adopt(a);
	for (int i = 0; i < cli->n_args; i++) {
		verify_names_free(&a->dirs[i].names);
		file_put(a->dirs[i].lock);
	}
	recover_close(&a->into);
	kraft_fini(&a->kraft);
	return code;
}
