/* move_dirs.c - see move_dirs.h.  A broker is asked for all its replicas at once, and again for
 * those that it does not have yet, because the reassignment has only begun. */
#include "controller/cli/model/placement/move_dirs.h"

#include <stdio.h>

#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/client/view.h"
#include "kafka/alter_replica_log_dirs.h"

#define ASK_MS 3000
#define BEGIN_MS 10000 /* a new replica is there soon after it was asked for */
#define AGAIN_MS 100
#define POLL_MAX_MS 2000
#define OPEN_MS 1000 /* up to 0.3.0, a broker lists a move only once it has opened the copy */
enum { ALTER_VERSION = 2 };

typedef struct alter_replica_log_dirs_request_dir ask_dir;
typedef struct alter_replica_log_dirs_request_topic ask_topic;

/* The next replica of the plan on this broker that is to lie somewhere: its directory. */
static struct str next(const struct plan *plan, int32_t broker, int *at, struct plan_item **item)
{
	while (*at < plan->n) {
		struct plan_item *i = *item = &plan->v[(*at)++];

		for (int32_t k = 0; i->dirs && k < i->replicas.n; k++)
			if (i->replicas.v[k] == broker && !str_null(i->dirs[k]))
				return i->dirs[k];
	}
	return (struct str){ NULL, 0 };
}

/* ---- the check ------------------------------------------------------------------------------- */

static bool has_dir(const struct describe_log_dirs_response *dirs, struct str dir)
{
	while (dir.n > 1 && dir.at[dir.n - 1] == '/')
		dir.n--;
	for (int32_t i = 0; i < dirs->n_results; i++)
		if (str_eq(dirs->results[i].log_dir, dir))
			return true;
	return false;
}

static int check_broker(struct cli *cli, const struct image_broker *b, const struct plan *plan)
{
	struct describe_log_dirs_response dirs;
	struct kafka_call call = requests_build_describe_log_dirs(false, &dirs);
	struct plan_item *i;
	struct str dir;
	enum err e;
	int at = 0;

	if (str_null(next(plan, b->id, &at, &i)))
		return CLI_OK;
	if ((e = cluster_request(cli, b->id, call, ASK_MS)))
		return cli_fail(
			cli, CLI_UNREACHABLE,
			"the plan names directories of broker %d, which does not respond: %s",
			b->id, err_text(e));
	if (dirs.error_code != KERR_NONE)
		return cli_fail_code(cli, dirs.error_code, str_of(kerr_text(dirs.error_code)),
				     "describe the log directories of broker %d", b->id);
	for (at = 0; !str_null(dir = next(plan, b->id, &at, &i));)
		if (!has_dir(&dirs, dir))
			return cli_fail(cli, CLI_USAGE,
					"%.*s-%d: broker %d has no log directory %.*s; see: weir "
					"brokers logdirs %d",
					(int)i->topic.n, i->topic.at, i->partition, b->id,
					(int)dir.n, dir.at, b->id);
	return CLI_OK;
}

int move_dirs_check(struct cli *cli, const struct image *im, const struct plan *plan)
{
	int code = CLI_OK;

	for (int32_t i = 0; !code && i < im->n_brokers; i++)
		code = check_broker(cli, im->brokers[i], plan);
	return code;
}

/* ---- the move -------------------------------------------------------------------------------- */

/* One entry for each replica, so that the answers come in the same order. */
static int fill(struct cli *cli, const struct plan *plan, int32_t broker,
		struct alter_replica_log_dirs_request *in)
{
	ask_dir *dirs = arena_must(&cli->mem, (size_t)(plan->n + 1) * sizeof(*dirs));
	ask_topic *topics = arena_must(&cli->mem, (size_t)(plan->n + 1) * sizeof(*topics));
	struct plan_item *i;
	struct str dir;

	schema_init(&alter_replica_log_dirs_request_schema, in);
	in->dirs = dirs;
	for (int at = 0; !str_null(dir = next(plan, broker, &at, &i)); in->n_dirs++) {
		ask_topic *t = &topics[in->n_dirs];

		*t = (ask_topic){ .name = i->topic,
				  .partitions = &i->partition,
				  .n_partitions = 1 };
		dirs[in->n_dirs] = (ask_dir){ .path = dir, .topics = t, .n_topics = 1 };
	}
	return in->n_dirs;
}

/* The first error that is not about a replica to come; that one if there is no other. */
static enum kerr worst(const struct alter_replica_log_dirs_response *out)
{
	enum kerr e = KERR_NONE;

	for (int32_t i = 0; i < out->n_results; i++)
		for (int32_t p = 0; p < out->results[i].n_partitions; p++) {
			enum kerr one = (enum kerr)out->results[i].partitions[p].error_code;

			if (one != KERR_NONE && one != KERR_REPLICA_NOT_AVAILABLE)
				return one;
			e = one != KERR_NONE ? one : e;
		}
	return e;
}

static int begin_broker(struct cli *cli, const struct image_broker *b, const struct plan *plan)
{
	int64_t deadline_ms = cli_now_ms() + BEGIN_MS;
	struct alter_replica_log_dirs_request in = {};
	struct alter_replica_log_dirs_response out;
	struct kafka_call call =
		requests_make_call(API_ALTER_REPLICA_LOG_DIRS, ALTER_VERSION, &in, &out);
	enum kerr code;
	enum err e;

	if (fill(cli, plan, b->id, &in) == 0)
		return CLI_OK;
	for (;; cli_sleep_ms(AGAIN_MS)) {
		if ((e = cluster_request(cli, b->id, call, ASK_MS)))
			return cli_fail(cli, CLI_UNREACHABLE,
					"broker %d may not have changed the log directories of its "
					"replicas: %s",
					b->id, err_text(e));
		code = worst(&out);
		if (code == KERR_NONE)
			return CLI_OK;
		if (code != KERR_REPLICA_NOT_AVAILABLE || cli_now_ms() >= deadline_ms)
			return cli_fail_code(cli, (int)code, str_of(kerr_text(code)),
					     "change the log directory of a replica on broker %d",
					     b->id);
	}
}

int move_dirs_begin(struct cli *cli, const struct image *im, const struct plan *plan)
{
	int code = CLI_OK;

	for (int32_t i = 0; !code && i < im->n_brokers; i++)
		code = begin_broker(cli, im->brokers[i], plan);
	return code;
}

int move_dirs_cancel(struct cli *cli, const struct image *im, const struct replica_places *moves)
{
	struct plan back = { .v = arena_must(&cli->mem, (size_t)(moves->n + 1) * sizeof(*back.v)) };

	for (struct replica_place *p = moves->v; back.n < moves->n; p++)
		back.v[back.n++] = (struct plan_item){ .topic = p->topic,
						       .partition = p->partition,
						       .replicas = { .v = { p->broker }, .n = 1 },
						       .dirs = &p->dir };
	return move_dirs_begin(cli, im, &back);
}

/* ---- the wait -------------------------------------------------------------------------------- */

struct tally {
	struct replica_places places;
	int n_pending, n_failed, n_deleted;
};

/* A broker that restarts resumes its moves, and lists a replica only once that is open. */
static bool is_pending(const struct replica_place *p)
{
	return replica_place_is_moving_as_planned(p) || (str_null(p->dir) && !p->has_failed_dir);
}

static void report_failure(struct cli *cli, const struct replica_place *p)
{
	const char *state = "is in a failed log directory, or was moved to another broker";

	if (!str_null(p->future))
		state = arena_printf(&cli->mem, "moves to %s", text_of_user_str(cli, p->future)).at;
	else if (!str_null(p->dir))
		state = arena_printf(&cli->mem, "is in %s", text_of_user_str(cli, p->dir)).at;
	(void)cli_fail(cli, CLI_FAILED, "%s-%d on broker %d %s, and is not moving to %s",
		       cli_z(cli, p->topic), p->partition, p->broker, state,
		       text_of_user_str(cli, p->planned));
}

/* Keeps only the failures in t->places. */
static int count_moves(struct cli *cli, const struct plan *plan, struct tally *t)
{
	struct view v;
	int code = view_load(cli, &v);

	if (code)
		return cli_fail(
			cli, code,
			"stopped waiting, but the moves continue; see: weir replicas status -w");
	*t = (struct tally){ .places = replica_places_find_planned(cli, v.image, plan) };
	for (int i = 0; i < t->places.n; i++) {
		const struct replica_place *p = &t->places.v[i];
		const struct image_topic *topic = image_topic_named(v.image, p->topic);
		const struct image_partition *now =
			topic ? image_partition(topic, p->partition) : NULL;

		if (replica_place_is_as_planned(p))
			continue;
		if (!now)
			t->n_deleted++;
		else if (image_ids_has(&now->replicas, p->broker) && is_pending(p))
			t->n_pending++;
		else
			t->places.v[t->n_failed++] = *p;
	}
	view_fini(&v);
	return CLI_OK;
}

bool move_dirs_are_planned(const struct plan *plan)
{
	for (int i = 0; i < plan->n; i++)
		if (plan->v[i].dirs)
			return true;
	return false;
}

int move_dirs_wait(struct cli *cli, const struct plan *plan, int64_t deadline_ms)
{
	struct arena_mark mark = arena_mark(&cli->mem);
	int64_t began_ms = cli_now_ms();
	struct tally t = { 0 };
	int code;

	if (!move_dirs_are_planned(plan))
		return CLI_OK;
	for (;; arena_release(&cli->mem, mark)) {
		int64_t waited_ms = cli_now_ms() - began_ms;

		if ((code = count_moves(cli, plan, &t)))
			return code;
		if ((t.n_pending == 0 && (t.n_failed == 0 || waited_ms >= OPEN_MS)) ||
		    cli_now_ms() >= deadline_ms)
			break;
		cli_sleep_ms(i64_min(AGAIN_MS + waited_ms / 10, POLL_MAX_MS));
	}
	if (t.n_deleted > 0)
		fprintf(stderr,
			"note: %d of %d replicas were deleted before they had reached their log "
			"directories\n",
			t.n_deleted, t.places.n);
	for (int i = 0; i < t.n_failed; i++)
		report_failure(cli, &t.places.v[i]);
	if (t.n_pending > 0)
		return cli_fail(cli, CLI_UNREACHABLE,
				"%d of %d replicas have not reached their log directories in time; "
				"the moves continue: weir replicas status -w, weir replicas cancel",
				t.n_pending, t.places.n);
	if (t.n_failed > 0)
		return cli_fail(
			cli, t.n_failed < t.places.n ? CLI_PARTLY : CLI_FAILED,
			"%d of %d replicas did not reach their log directories: the move was "
			"cancelled, or a directory lacks space or has failed; see: weir "
			"brokers logdirs, and the broker's log",
			t.n_failed, t.places.n);
	return CLI_OK;
}
