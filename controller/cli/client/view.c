/* view.c - loads a metadata snapshot together with the controller's state of its brokers. */
#include "controller/cli/client/view.h"
#include "common/base/text.h"
#include "common/meta/replica_dirs.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/out.h"

#include <stdio.h>

static int load(struct cli *, enum metadata_need, struct view *);
static bool is_named(const struct view_walk *, const struct image_topic *);

bool view_is_complete(const struct view *v)
{
	return v->controller->id >= 0;
}

bool view_is_current(const struct view *v)
{
	const Weir__ControllerState *c = v->controller;

	return view_is_complete(v) && (!c->has_active || c->active == c->id);
}

void view_require_controller(struct cli *cli, const struct view *v)
{
	if (!view_is_current(v) && !link_is_to_kafka(cli) && !cli->late_code)
		cli->late_code =
			cli_fail(cli, CLI_UNREACHABLE,
				 "the result is unknown: the metadata is not from an active "
				 "controller, and may be out of date");
}

/* These commands compute their dry runs from the metadata, and need a controller for the rest. */
static bool is_dry_run_for_controller(const struct cli *cli)
{
	static const char *const prefixes[] = { "brokers ", "leaders ", "replicas ",
						"topics delete" };

	for (size_t i = 0; cli->cmd && i < ARRAY_LEN(prefixes); i++)
		if (strncmp(cli->cmd->path, prefixes[i], strlen(prefixes[i])) == 0)
			return cli_switch(cli, "dry-run");
	return false;
}

/* The view has its own arena, which stands in for the command's during the requests. */
int view_load_with_need(struct cli *cli, enum metadata_need need, struct view *v)
{
	struct arena command = cli->mem;
	int code;

	*v = (struct view){ 0 };
	topic_conf_defaults(&v->fixed);
	arena_init(&cli->mem, command.max_bytes);
	link_refresh(cli);
	code = load(cli, need, v);
	v->mem = cli->mem;
	cli->mem = command;
	if (code)
		view_fini(v);
	else if (is_dry_run_for_controller(cli))
		view_require_controller(cli, v);
	return code;
}

int view_load(struct cli *cli, struct view *v)
{
	return view_load_with_need(cli, METADATA_BASIC, v);
}

int view_load_complete(struct cli *cli, struct view *v)
{
	return view_load_with_need(cli, METADATA_COMPLETE, v);
}

int view_load_for_change(struct cli *cli, struct view *v)
{
	return view_load_with_need(cli, METADATA_FOR_CHANGE, v);
}

static int load(struct cli *cli, enum metadata_need need, struct view *v)
{
	Weir__ReadSnapshot read = WEIR__READ_SNAPSHOT__INIT;
	struct link_state state;
	int code = link_read_state(cli, need, &read, &state);

	if (code)
		return code;
	v->controller = state.controller;
	v->image = view_fold(state.snapshot);
	if (!v->image)
		return cli_fail(cli, CLI_FAILED,
				"read the cluster's metadata: the snapshot is invalid");
	cluster_set_image(cli, v->image);
	return CLI_OK;
}

int view_load_quietly(struct cli *cli, struct view *v, int64_t timeout_ms)
{
	FILE *quiet;
	int code;

	cli->timeout_ms = timeout_ms;
	/* For good: whoever asks quietly (completion) has nothing to say afterwards either. */
	quiet = fopen("/dev/null", "we");
	if (!quiet)
		return CLI_FAILED;
	stderr = quiet;
	code = view_load(cli, v);
	return code;
}

void view_fini(struct view *v)
{
	image_put(v->image);
	arena_fini(&v->mem);
	v->image = NULL;
	v->controller = NULL;
}

struct image *view_fold(const Weir__Snapshot *snapshot)
{
	struct image *image = image_new();

	for (size_t i = 0; i < snapshot->n_records; i++) {
		enum err e = image_apply(image, snapshot->records[i]);

		if (e &&
		    e != ERR_NOT_FOUND) { /* not found: a kind that is newer than this program */
			image_put(image);
			return NULL;
		}
	}
	image->offset = snapshot->offset;
	return image;
}

const Weir__BrokerState *view_broker_state(const struct view *v, int32_t id)
{
	for (size_t i = 0; i < v->controller->n_brokers; i++)
		if (v->controller->brokers[i]->id == id)
			return v->controller->brokers[i];
	return NULL;
}

void view_out_of_sync(const struct image_partition *p, struct image_ids *out)
{
	out->n = 0;
	for (int32_t i = 0; i < p->replicas.n; i++)
		if (!image_ids_has(&p->isr, p->replicas.v[i]))
			out->v[out->n++] = p->replicas.v[i];
}

/* Kafka's rule (KIP-966): the ISR or the eligible, else whoever led last, else nobody. */
const char *view_waits_for(struct cli *cli, const struct view *v, const char *topic, int32_t number,
			   const struct image_partition *p)
{
	const struct image_ids *ids = p->isr.n > 0 ? &p->isr : &p->elr;

	if (ids->n > 0)
		return arena_printf(&cli->mem, "waits for %s %s, %s every acknowledged record",
				    ids->n == 1 ? "broker" : "one of the brokers",
				    text_of_ids(cli, ids->v, ids->n),
				    ids->n == 1 ? "which has" : "each of which has")
			.at;
	if (!view_is_complete(v))
		return "only a controller of Weir knows which replicas can be elected";
	if (p->last_known_elr.n > 0 && image_ids_has(&p->offline, p->last_known_elr.v[0]))
		return arena_printf(
			       &cli->mem,
			       "its log directory on broker %d has failed or is missing; restore "
			       "the directory and restart that broker; see: %s brokers logdirs",
			       p->last_known_elr.v[0], cli->program)
			.at;
	if (p->last_known_elr.n > 0 && replica_dirs_is_missing(v->image, p, p->last_known_elr.v[0]))
		return arena_printf(&cli->mem,
				    "its log directory on broker %d is missing; restore it and "
				    "restart that broker, or give up its records: %s leaders elect "
				    "%s-%d --unclean --allow-data-loss",
				    p->last_known_elr.v[0], cli->program, topic, number)
			.at;
	if (p->last_known_elr.n > 0)
		return arena_printf(&cli->mem,
				    "no replica is known to be complete; waits for broker %d, "
				    "which led last and may lack records",
				    p->last_known_elr.v[0])
			.at;
	return arena_printf(&cli->mem,
			    "no replica is known to be complete, so none is elected automatically; "
			    "%s leaders elect %s-%d --unclean --allow-data-loss",
			    cli->program, topic, number)
		.at;
}

struct topic_conf view_topic_conf(const struct view *v, const struct image_topic *t)
{
	struct topic_conf conf;

	topic_conf_of(&v->fixed, v->image, -1, t, &conf);
	return conf;
}

int view_has_topics(struct cli *cli, const struct view *v, const char *const *names, int n)
{
	for (int i = 0; i < n; i++) {
		const char *near = NULL;
		int best = 3;

		if (image_topic_named(v->image, str_of(names[i])))
			continue;
		for (int32_t t = 0; t < v->image->n_topics; t++) {
			int d = text_distance(image_topic_at(v->image, t)->name, str_of(names[i]));

			if (d < best) {
				best = d;
				near = cli_z(cli, image_topic_at(v->image, t)->name);
			}
		}
		return cli_fail(cli, CLI_MISSING, "no topic %s%s%s%s (UNKNOWN_TOPIC_OR_PARTITION)",
				names[i], near ? "; did you mean " : "; see: weir topics list",
				near ? near : "", near ? "?" : "");
	}
	return CLI_OK;
}

int view_require_partition(struct cli *cli, const struct view *v, struct topic_partition tp)
{
	const struct image_topic *t = image_topic_named(v->image, tp.topic);
	const char *name = cli_z(cli, tp.topic);

	if (!t)
		return view_has_topics(cli, v, &name, 1);
	if (tp.partition < t->n_partitions)
		return CLI_OK;
	return cli_fail(
		cli, CLI_MISSING,
		"topic %s has %d partitions: there is no %s-%d (UNKNOWN_TOPIC_OR_PARTITION)", name,
		t->n_partitions, name, tp.partition);
}

int view_load_topics(struct cli *cli, struct view *v)
{
	int code = view_load(cli, v);

	return code ? code : view_has_topics(cli, v, cli->args, cli->n_args);
}

/* ---- walking ------------------------------------------------------------------------------- */

void view_walk_init(struct view_walk *w, const struct view *v, const char *const *names, int n)
{
	*w = (struct view_walk){ .view = v, .names = names, .n_names = n };
}

bool view_walk_topic(struct view_walk *w)
{
	const struct image *image = w->view->image;

	while (w->at_topic < image->n_topics) {
		w->topic = image_topic_at(image, w->at_topic++);
		w->at_partition = 0;
		if (is_named(w, w->topic))
			return true;
	}
	w->topic = NULL;
	return false;
}

bool view_walk_partition(struct view_walk *w)
{
	while (!w->topic || w->at_partition == w->topic->n_partitions)
		if (!view_walk_topic(w))
			return false;
	w->number = w->at_partition++;
	w->partition = image_partition(w->topic, w->number);
	return true;
}

static bool is_named(const struct view_walk *w, const struct image_topic *t)
{
	for (int i = 0; i < w->n_names; i++)
		if (str_eq(t->name, str_of(w->names[i])))
			return true;
	return w->n_names == 0;
}
