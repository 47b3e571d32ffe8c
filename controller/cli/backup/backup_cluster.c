/* backup_cluster.c - see backup_cluster.h. */
#include "controller/cli/backup/backup_cluster.h"

#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"

#include <stdarg.h>
#include <stdio.h>

#define REQUEST_TASKS_MAX 5000
#define RETRY_MS 100

struct topic_tasks {
	int first, n;
};
struct round_part { /* one broker's share of a round */
	struct backup_task **tasks;
	int n;
};

int backup_cluster_open(struct backup_cluster *c, struct cli *cli)
{
	*c = (struct backup_cluster){ .cli = cli };
	arena_init(&c->mem, cli->mem.max_bytes);
	strmap_init(&c->topics, 0);
	if (cli_flag(cli, "saved"))
		return cli_fail(cli, CLI_USAGE, "%s needs a running cluster, not --saved",
				cli->cmd->path);
	return backup_cluster_reload(c);
}

void backup_cluster_close(struct backup_cluster *c)
{
	strmap_fini(&c->topics);
	mem_free(c->tasks);
	if (c->view.image)
		view_fini(&c->view);
	arena_fini(&c->mem);
}

int backup_cluster_reload(struct backup_cluster *c)
{
	if (c->view.image)
		view_fini(&c->view);
	return view_load_for_change(c->cli, &c->view);
}

int64_t backup_epoch_sum(const struct backup_cluster *c, const char *topic)
{
	const struct image_topic *t = image_topic_named(c->view.image, str_of(topic));
	int64_t sum = 0;

	for (int32_t i = 0; t && i < t->n_partitions; i++) {
		if (image_partition(t, i)->leader < 0)
			return -1;
		sum += image_partition(t, i)->leader_epoch;
	}
	return sum;
}

void backup_cluster_add(struct backup_cluster *c, struct backup_task *t)
{
	struct topic_tasks *of = strmap_find(&c->topics, str_of(t->topic));

	if (!of) {
		of = arena_must(&c->mem, sizeof(*of));
		of->first = c->n_tasks;
		strmap_put(&c->topics, str_of(t->topic), of);
	}
	ASSERT(t->number == of->n && of->first + of->n == c->n_tasks);
	of->n++;
	if ((c->n_tasks & (c->n_tasks - 1)) == 0)
		c->tasks = mem_grow(c->tasks, (size_t)(2 * c->n_tasks + 1) * sizeof(t));
	c->tasks[c->n_tasks++] = t;
	t->leader = -1;
}

struct backup_task *backup_task_of(struct backup_cluster *c, struct str topic, int32_t number)
{
	const struct topic_tasks *of = topic.n ? strmap_find(&c->topics, topic) : NULL;
	struct backup_task *t =
		of && number >= 0 && number < of->n ? c->tasks[of->first + number] : NULL;

	if (!t || t->leader < 0)
		return NULL;
	t->leader = -1;
	return t;
}

/* ---- errors ---------------------------------------------------------------------------------- */

void backup_note_problem(struct backup_cluster *c, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(c->problem, sizeof(c->problem), fmt, ap);
	va_end(ap);
	c->has_error = true;
}

/* A restore reads the log end before it appends again, so an unknown outcome is retried too. */
int backup_task_failed(struct backup_cluster *c, const struct backup_task *t, int error,
		       struct str message)
{
	if (message.n == 0)
		message = str_of(kerr_text(error));
	if (!kerr_retriable(error))
		return cli_fail_code(c->cli, error, message, "%s-%d", t->topic, t->number);
	backup_note_problem(c, "%s-%d: %.*s (%s)", t->topic, t->number, (int)message.n, message.at,
			    kerr_name(error));
	return CLI_OK;
}

int backup_cluster_retry(struct backup_cluster *c, const char *what)
{
	int64_t now_ms = cli_now_ms();

	if (c->stalled_ms == 0)
		c->stalled_ms = now_ms;
	if (now_ms - c->stalled_ms >= c->cli->timeout_ms)
		return cli_fail(c->cli, CLI_UNREACHABLE,
				"%s: no progress for %s (--timeout): %s. Run the command again "
				"when weir cluster health reports no problem",
				what, text_of_duration(c->cli, c->cli->timeout_ms), c->problem);
	cli_sleep_ms(RETRY_MS + (now_ms - c->stalled_ms) / 10);
	return backup_cluster_reload(c);
}

bool backup_check_part(struct backup_cluster *c, const struct cluster_part *p)
{
	if (p->err)
		backup_note_problem(c, "broker %d%s %s", p->broker, p->to.port ? " at" : ":",
				    p->problem);
	return !p->err;
}

bool backup_exchange(struct backup_cluster *c, int32_t broker, struct kafka_call call)
{
	struct cluster_part p = { .broker = broker, .call = call };

	return !cluster_send(c->cli, &p, c->cli->timeout_ms) || backup_check_part(c, &p);
}

/* ---- rounds ---------------------------------------------------------------------------------- */

/* Returns how many tasks are pending. */
static int assign_tasks(struct backup_cluster *c, struct round_part *parts)
{
	const struct image *image = c->view.image;
	int n_pending = 0;

	for (int i = 0; i < c->n_tasks; i++) {
		struct backup_task *t = c->tasks[i];
		const struct image_topic *topic;
		const struct image_partition *p;
		int32_t k = 0;

		t->leader = -1;
		if (!t->is_pending)
			continue;
		topic = image_topic_by_id(image, t->topic_id);
		if (!(p = topic ? image_partition(topic, t->number) : NULL)) {
			t->is_deleted = true;
			t->is_pending = false;
			continue;
		}
		n_pending++;
		while (k < image->n_brokers && image->brokers[k]->id != p->leader)
			k++;
		if (k == image->n_brokers) {
			backup_note_problem(c, "%s-%d has no leader", t->topic, t->number);
		} else if (parts[k].n < REQUEST_TASKS_MAX) {
			t->leader = p->leader;
			t->leader_epoch = p->leader_epoch;
			parts[k].tasks[parts[k].n++] = t;
		}
	}
	return n_pending;
}

static int run_round(struct backup_cluster *c, const struct backup_step *step, void *arg,
		     int *n_pending)
{
	const struct image *image = c->view.image;
	struct arena *mem = &c->cli->mem;
	struct round_part *parts = arena_must(mem, (size_t)(image->n_brokers + 1) * sizeof(*parts));
	struct cluster_parts all = { .v = arena_must(mem, (size_t)(image->n_brokers + 1) *
								  sizeof(*all.v)) };
	size_t room = (size_t)i32_min(c->n_tasks + 1, REQUEST_TASKS_MAX);
	int code = CLI_OK;

	for (int32_t k = 0; k < image->n_brokers; k++)
		parts[k].tasks = arena_must(mem, room * sizeof(struct backup_task *));
	*n_pending = assign_tasks(c, parts);
	for (int32_t k = 0; k < image->n_brokers; k++) {
		struct kafka_call *call = &all.v[all.n].call;

		if (parts[k].n == 0)
			continue;
		if ((code = step->build(arg, parts[k].tasks, parts[k].n, call)))
			return code;
		call->out = schema_new(call->out_schema, mem, 1);
		all.v[all.n++].broker = image->brokers[k]->id;
	}
	cluster_send_each(c->cli, &all, c->cli->timeout_ms);
	for (int i = 0; !code && i < all.n; i++)
		if (backup_check_part(c, &all.v[i]))
			code = step->handle(arg, all.v[i].call.out);
	return code;
}

int backup_cluster_run(struct backup_cluster *c, const struct backup_step *step, void *arg)
{
	int n_pending = 1, code = CLI_OK;

	c->stalled_ms = 0;
	while (!code && n_pending > 0) {
		struct arena_mark mark = arena_mark(&c->cli->mem);

		c->has_progress = false;
		backup_note_problem(c, "the responses contain no new data");
		c->has_error = false;
		code = run_round(c, step, arg, &n_pending);
		arena_release(&c->cli->mem, mark);
		if (c->has_progress)
			c->stalled_ms = 0;
		if (!code && n_pending > 0 && (c->has_error || !c->has_progress))
			code = backup_cluster_retry(c, step->what);
	}
	c->stalled_ms = 0;
	return code;
}

/* With topic ids, so that a recreated topic is never read by mistake. */
struct partition_query *backup_make_queries(struct arena *mem, struct backup_task **v, int n,
					    int64_t position)
{
	struct partition_query *queries = arena_must(mem, sizeof(*queries) * (size_t)n);

	for (int i = 0; i < n; i++)
		queries[i] = (struct partition_query){ str_of(v[i]->topic), v[i]->number, position,
						       v[i]->leader_epoch, v[i]->topic_id };
	return queries;
}
