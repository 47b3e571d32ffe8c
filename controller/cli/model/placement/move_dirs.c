/* move_dirs.c - see move_dirs.h.  A broker is asked for all its replicas at once, and again for
 * those that it does not have yet, because the reassignment has only begun. */
#include "controller/cli/model/placement/move_dirs.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "kafka/alter_replica_log_dirs.h"

#define ASK_MS 3000
#define BEGIN_MS 10000 /* a new replica is there soon after it was asked for */
#define AGAIN_MS 100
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
	struct alter_replica_log_dirs_request in;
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
					"broker %d: its replicas are moving, but not into the "
					"directories of the plan: %s",
					b->id, err_text(e));
		code = worst(&out);
		if (code == KERR_NONE)
			return CLI_OK;
		if (code != KERR_REPLICA_NOT_AVAILABLE || cli_now_ms() >= deadline_ms)
			return cli_fail_code(cli, (int)code, str_of(kerr_text(code)),
					     "broker %d: its replicas are moving, but not all into "
					     "the directories of the plan; run the same plan again",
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
