/* cmd_recover.c - weir quorum recover: checks whether any node has newer metadata, prints the plan,
 * and then calls server/recover.h.
 *
 *   voters    one that listens may still have its disk: then the old quorum is to be had
 *   brokers   they refuse a new quorum that does not begin above all that they have seen, and
 *             put aside the replicas that it lacks */
#include "broker/log/format/checkpoint.h"
#include "broker/log/format/position_file.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"
#include "common/env/files_posix.h"
#include "controller/cli/offline/ahead.h"
#include "controller/cli/offline/broker_metadata.h"
#include "controller/cli/client/broker_snapshot.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/json.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/offline/new_quorum.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/saved.h"
#include "controller/cli/client/silent_brokers.h"
#include "controller/cli/client/sock.h"
#include "controller/cli/client/view.h"
#include "controller/server/recover.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANSWER_MS 2000
#define PROBE_MS 5000
#define NAMED_MAX 5
#define EFFECT_OF_LOSS                                                                             \
	"replicas that the metadata lacks are then kept as -stray, and later uploads of tiered "   \
	"topics need weir tier restore"

struct survey {
	int32_t n_users; /* in the state's source, with or without their passwords */
	int32_t n_asked; /* brokers that told their metadata */
	bool is_behind;  /* some broker would refuse the state as it is */
};

/* The state is from a file or from brokers, and the directory has none. */
static bool is_new(const struct recover *r)
{
	return r->copy[0] == 0;
}

static const char *cluster_of(const struct recover *r)
{
	return r->cluster_id[0] ? r->cluster_id : r->home.cluster_id;
}

static bool has_source(struct cli *cli)
{
	return cli_flag(cli, "saved") || cli_switch(cli, "from-brokers");
}

/* metadata.log.dir, or the folder of ours in it.  False: no node has used it. */
static bool is_used_dir(struct cli *cli, const char **dir)
{
	struct stat st;

	*dir = arena_printf(&cli->mem, "%s/weir-controller", cli->args[0]).at;
	if (stat(*dir, &st) != 0)
		*dir = cli->args[0];
	return stat(arena_printf(&cli->mem, "%s/meta.properties", *dir).at, &st) == 0;
}

static int find_dir(struct cli *cli, const char **dir)
{
	const char *given = cli->args[0];

	if (!is_used_dir(cli, dir))
		return cli_fail(cli, CLI_MISSING,
				"%s is not a controller's directory: name the controller's "
				"metadata.log.dir",
				given);
	return new_quorum_is_ours(cli, arena_printf(&cli->mem, "%s/meta.properties", *dir).at,
				  "controller");
}

/* ---- who may know better --------------------------------------------------------------------- */

static bool is_there(const struct image_voter *v)
{
	int fd;

	if (v->port == 0 ||
	    sock_dial((struct addr){ v->host, v->port }, cli_now_ms() + ANSWER_MS, &fd) != ERR_OK)
		return false;
	(void)close(fd);
	return true;
}

/* Any of the old voters: two that lead on their own would be two clusters. */
static int ask_voters(struct cli *cli, const struct recover *r)
{
	const struct image *im = r->image;
	int32_t *there = arena_must(&cli->mem, (size_t)im->n_voters * sizeof(*there)), n = 0;

	for (int32_t i = 0; i < im->n_voters; i++)
		if ((is_new(r) || im->voters[i].id != r->id) && is_there(&im->voters[i]))
			there[n++] = im->voters[i].id;
	if (n == 0)
		return CLI_OK;
	if (has_source(cli))
		return cli_fail(cli, CLI_UNSAFE,
				"controllers that respond: %s. Stop them first; if one of them has "
				"all the metadata, recover from its directory",
				text_of_ids(cli, there, n));
	return cli_fail(cli, CLI_UNSAFE,
			"controllers that respond: %s. Start controller %d, too: together they may "
			"still be a majority of %d. If they are not, stop them first",
			text_of_ids(cli, there, n), r->id, im->n_voters);
}

static const char *name_newer_topics(struct cli *cli, const struct image *known,
				     const struct image *state)
{
	const char *names = "";

	for (int32_t i = 0, n = 0; i < known->n_topics && n < NAMED_MAX; i++) {
		const struct image_topic *t = image_topic_at(known, i);

		if (topic_is_ahead(t, state) || remote_logs_are_ahead(known, t->id, state))
			names = arena_printf(&cli->mem, "%s%s%s", names, n++ ? ", " : "",
					     text_of_user_str(cli, t->name))
					.at;
	}
	return names;
}

/* *names: the first topics that this broker knows more of; empty: none.  False: no answer. */
static bool ask_broker(struct cli *cli, const struct image_broker *b, const struct image *state,
		       const char **names)
{
	Weir__ControllerState *controller;
	Weir__Snapshot *snapshot;
	struct image *theirs;

	*names = "";
	if (b->n_endpoints == 0 ||
	    broker_snapshot_load(cli, cluster_find_address(cli, b->id), &snapshot, &controller) !=
		    ERR_OK ||
	    !(theirs = view_fold(snapshot)))
		return false;
	*names = name_newer_topics(cli, theirs, state);
	image_put(theirs);
	return true;
}

static int refuse_loss(struct cli *cli, const struct recover *r, int32_t broker, const char *names)
{
	const char *state = r->is_old         ? cli_flag(cli, "saved")
			    : has_source(cli) ? "the running brokers"
					      : r->dir;

	if (*names && cli_switch(cli, "from-brokers"))
		return cli_fail(
			cli, CLI_UNSAFE,
			"the brokers followed different controllers: broker %d has different "
			"metadata for %s. With --accept-loss the most recent metadata of any "
			"broker is used: " EFFECT_OF_LOSS,
			broker, names);
	if (*names)
		return cli_fail(cli, CLI_UNSAFE,
				"broker %d has newer metadata than %s, for %s. Recover with "
				"--from-brokers, which loses nothing, or add "
				"--accept-loss: " EFFECT_OF_LOSS,
				broker, state, names);
	return cli_fail(
		cli, CLI_UNSAFE,
		"broker %d has seen newer metadata than %s, and has restarted since. Recover from "
		"a newer directory, or with --from-brokers if a broker is still running, or add "
		"--accept-loss: " EFFECT_OF_LOSS,
		broker, state);
}

/* Kafka's protocol, which ask_broker uses, does not describe remote logs. */
static int check_uploads(struct cli *cli, const struct recover *r, const struct image_broker *b)
{
	struct broker_metadata known = { 0 };
	int code = broker_metadata_read(cli, b, &known);
	const char *names = code ? "" : name_newer_topics(cli, known.image, r->image);

	image_put(known.image);
	return *names ? refuse_loss(cli, r, b->id, names) : code;
}

static int ask_brokers(struct cli *cli, struct recover *r, struct survey *s)
{
	cluster_set_image(cli, r->image);
	silent_brokers_detect(cli, BROKERS_REGISTERED, PROBE_MS);
	for (int32_t i = 0; i < r->image->n_brokers; i++) {
		const struct image_broker *b = r->image->brokers[i];
		struct history_position seen;
		enum broker_memory memory = broker_read_position(cli, b, cluster_of(r), &seen);
		enum history_verdict verdict = history_judge(r->image, seen);
		bool is_ahead = history_is_refused(verdict);
		const char *names = "";
		int code;

		r->seen = history_position_max(r->seen, seen);
		s->is_behind |= is_ahead;
		if (memory != BROKER_RESTARTED && ask_broker(cli, b, r->image, &names))
			s->n_asked++;
		else if (memory != BROKER_RESTARTED)
			fprintf(stderr, "warning: broker %d does not respond\n", b->id);
		/* A broker that is behind may still know deleted topics. */
		if (verdict == HISTORY_CONTINUES || cli_switch(cli, "accept-loss"))
			continue;
		if (*names || (memory == BROKER_RESTARTED && is_ahead))
			return refuse_loss(cli, r, b->id, names);
		if (memory == BROKER_HAS_IMAGE && image_has_store(r->image) &&
		    (code = check_uploads(cli, r, b)))
			return code;
	}
	if (r->is_old && s->n_asked == 0 && !cli_switch(cli, "accept-loss"))
		return cli_fail(
			cli, CLI_UNSAFE,
			"no broker responds, so the changes since %s are unknown: newer topics and "
			"replicas that have moved would be kept as -stray, and a former leader may "
			"lack records. Add --accept-loss to recover anyway",
			text_of_time(cli, r->last_ms));
	return CLI_OK;
}

/* A controller that was recovered but not started answers nobody, so the brokers remember it. */
static int claim_recovery(struct cli *cli, const struct recover *r)
{
	/* A broker that was silent may be the only one that knows of an earlier claim. */
	silent_brokers_forget(cli);
	silent_brokers_detect(cli, BROKERS_REGISTERED, PROBE_MS);
	for (int32_t i = 0; i < r->image->n_brokers; i++) {
		int32_t first = broker_claim_recovery(cli, r->image->brokers[i], cluster_of(r),
						      r->id, cli_switch(cli, "force"));

		if (first != r->id)
			return cli_fail(cli, CLI_UNSAFE,
					"controller %d has already been recovered, and a second "
					"one would split the cluster. Start it; then start %d on "
					"an empty directory and run weir quorum add-voter %d. If "
					"its directory is permanently lost, add --force",
					first, r->id, r->id);
	}
	return CLI_OK;
}

/* ---- telling --------------------------------------------------------------------------------- */

static void tell_plan(struct cli *cli, const struct recover *r, const int32_t *voters,
		      const struct survey *s)
{
	const struct image *im = r->image;

	printf("controller %d will be the only voter of cluster %s\n"
	       "former voters    %s\n"
	       "last record      offset %" PRId64 ", epoch %" PRId64 ", written %s\n"
	       "contents         topics: %d, brokers: %d, users: %d\n"
	       "may be missing   changes committed after that record; %d of %d brokers were "
	       "asked\n",
	       r->id, cluster_of(r), text_of_ids(cli, voters, im->n_voters), im->offset - 1,
	       r->term, r->last_ms < 0 ? "-" : text_of_time(cli, r->last_ms), im->n_topics,
	       im->n_brokers, s->n_users, s->n_asked, im->n_brokers);
	if (image_has_store(im) && !cli_switch(cli, "from-brokers"))
		puts("tiered topics    lack the records that were uploaded after that record; weir "
		     "tier verify finds them");
	if (!is_new(r))
		printf("backup copy      %s\n", r->copy);
	if (new_quorum_users(im) > 0 && has_source(cli))
		printf("passwords        taken from this directory, so later changes are undone; "
		       "users to add again: %d\n",
		       s->n_users - new_quorum_users(im));
	else if (s->n_users > new_quorum_users(im))
		puts("missing          all users, because only the controllers' disks have the "
		     "credentials; the user of cluster.admin.file is created again");
	for (int32_t i = 0; i < meta_rows_n(im->mirrors); i++)
		if (mirror_lacks_options(mirror_at(im, i)))
			printf("missing          the source's credentials of mirror %s, which is "
			       "paused: give them with weir mirror alter, and resume it\n",
			       mirror_at(im, i)->name);
	(void)fflush(stdout);
}

static void tell_json(struct cli *cli, const struct recover *r, const int32_t *voters,
		      const struct survey *s)
{
	const struct image *im = r->image;
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("QuorumRecovery"));
	json_i64(&j, "version", 1);
	json_i64(&j, "controller", r->id);
	json_str(&j, "cluster_id", str_of(cluster_of(r)));
	json_ids(&j, "voters_before", voters, im->n_voters);
	json_i64(&j, "offset", im->offset - 1);
	json_i64(&j, "epoch", r->term);
	json_str(&j, "written",
		 r->last_ms < 0 ? (struct str){ NULL, 0 } : str_of(text_of_time(cli, r->last_ms)));
	json_i64(&j, "topics", im->n_topics);
	json_i64(&j, "brokers", im->n_brokers);
	json_i64(&j, "brokers_asked", s->n_asked);
	json_i64(&j, "users", s->n_users);
	json_i64(&j, "users_lost", s->n_users - new_quorum_users(im));
	json_str(&j, "copy", str_of(r->copy));
	json_close(&j);
	json_end(&j);
}

static int carry_out(struct cli *cli, struct recover *r, const struct survey *s)
{
	int32_t *voters = arena_must(&cli->mem, (size_t)r->image->n_voters * sizeof(*voters));
	const char *id = arena_printf(&cli->mem, "%d", r->id).at;
	char why[1024];
	int code;

	for (int32_t i = 0; i < r->image->n_voters; i++)
		voters[i] = r->image->voters[i].id;
	(out_is_for_people(cli) ? tell_plan : tell_json)(cli, r, voters, s);
	if ((code = confirm(cli, "start a new quorum with controller", id,
			    is_new(r) ? "emptying its directory, before it is started,"
				      : "putting back the copy, before it is started,")) ||
	    (code = claim_recovery(cli, r)))
		return code;
	r->is_old |= cli_switch(cli, "accept-loss"); /* brokers that are down may be far ahead */
	if (is_new(r))
		return new_quorum_write(cli, r);
	if (recover_write(r, why, sizeof(why)) != ERR_OK)
		return cli_fail(cli, CLI_FAILED, "%s", why);
	if (out_is_for_people(cli))
		printf("done. Start controller %d: it is the only voter. Start the other "
		       "controllers with empty directories only;\n"
		       "then make each a voter with weir quorum add-voter ID\n",
		       r->id);
	return CLI_OK;
}

/* ---- where the state comes from -------------------------------------------------------------- */

static int open_disk(struct cli *cli, struct recover *r)
{
	char why[1024];
	const char *dir;
	enum err e;
	int code = find_dir(cli, &dir);

	if (code)
		return code;
	if ((e = (has_source(cli) ? recover_open_any : recover_open)(r->env, dir, r, why,
								     sizeof(why))) != ERR_OK)
		return cli_fail(cli,
				e == ERR_LOCKED || e == ERR_EXISTS ? CLI_UNSAFE
				: e == ERR_NOT_FOUND               ? CLI_MISSING
								   : CLI_FAILED,
				"%s", why);
	return CLI_OK;
}

/* A record that was hidden from the user is saved as an empty no-op. */
static bool is_hidden(const Weir__MetadataRecord *m)
{
	return m->body_case == WEIR__METADATA_RECORD__BODY_NOOP && !m->noop->deleted_cuts;
}

static int open_saved(struct cli *cli, const char *path, struct recover *r,
		      struct broker_metadata *out)
{
	const Weir__Saved *saved;
	int code = saved_load(cli, path, &saved);
	bool is_whole;

	if (code)
		return code;
	*out = (struct broker_metadata){ view_fold(saved->snapshot),
					 saved->controller->cluster_id };
	r->last_ms = saved->time_ms;
	r->is_old = true;
	is_whole = out->image && out->image->n_voters > 0 && !remote_logs_have_summary(out->image);
	for (size_t i = 0; i < saved->snapshot->n_records; i++)
		is_whole &= !is_hidden(saved->snapshot->records[i]);
	if (is_whole)
		return CLI_OK;
	return cli_fail(cli, CLI_FAILED,
			"%s has only part of the metadata: use a file saved by a user who may "
			"describe everything, or --from-brokers",
			path);
}

/* It has a meta.properties, too, but no controller's files. */
static bool is_brokers_dir(struct cli *cli, const char *dir)
{
	static const char *const names[] = { CHECKPOINT_HIGH_WATERMARK, POSITION_FILE };
	bool has_any = false;

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		has_any |= access(arena_printf(&cli->mem, "%s/%s", dir, names[i]).at, F_OK) == 0;
	return has_any;
}

/* A directory that is in use: restored from a backup, or begun anew on an empty disk. */
static int open_used(struct cli *cli, struct recover *r)
{
	int code = open_disk(cli, r);
	int64_t id;

	if (code || !cli_number(cli, "id", r->id, &id))
		return code ? code : CLI_USAGE;
	if (id != r->id)
		return cli_fail(cli, CLI_UNSAFE, "%s is not empty, and belongs to node %d", r->dir,
				r->id);
	if (r->image->n_brokers > 0 && cli_flag(cli, "saved"))
		return cli_fail(cli, CLI_UNSAFE,
				"%s is not empty: move its contents away, or name a new directory",
				r->dir);
	r->last_ms = -1;
	return CLI_OK;
}

static int open_elsewhere(struct cli *cli, struct recover *r, struct survey *s)
{
	const char *saved = cli_flag(cli, "saved"), *dir;
	struct broker_metadata source = { 0 };
	int code = is_used_dir(cli, &dir) && !is_brokers_dir(cli, dir)
			   ? open_used(cli, r)
			   : new_quorum_place(cli, cli->args[0], r);

	if (!code)
		code = saved ? open_saved(cli, saved, r, &source)
			     : broker_metadata_load(cli, r, &source);
	if (code) {
		image_put(source.image);
		return code;
	}
	s->n_users = new_quorum_users(source.image);
	recover_replace(r, source.image, source.cluster_id);
	return CLI_OK;
}

int cmd_quorum_recover(struct cli *cli)
{
	struct env env = { .files = &files_posix };
	struct recover r = { .env = &env, .last_ms = -1 };
	int n_sources = !!cli_flag(cli, "saved") + cli_switch(cli, "from-brokers"), code;
	struct survey s = { 0 };

	if (n_sources > 1 || (n_sources == 0 && cli_flag(cli, "id")))
		return cli_fail(
			cli, CLI_USAGE,
			"a new directory (--id) needs either --saved FILE or --from-brokers");
	code = n_sources ? open_elsewhere(cli, &r, &s) : open_disk(cli, &r);
	if (!code && n_sources == 0)
		s.n_users = new_quorum_users(r.image);
	if (!code)
		code = ask_voters(cli, &r);
	if (!code)
		code = ask_brokers(cli, &r, &s);
	if (!code && n_sources == 0 && recover_is_alone(&r) && !r.has_lost_end && !s.is_behind &&
	    !cli_switch(cli, "accept-loss"))
		code = cli_fail(cli, CLI_UNSAFE,
				"controller %d can lead without any other controller: start it; "
				"there is nothing to recover",
				r.id);
	if (!code)
		code = carry_out(cli, &r, &s);
	recover_close(&r);
	return code;
}
