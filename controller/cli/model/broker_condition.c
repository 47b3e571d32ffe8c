/* broker_condition.c - see broker_condition.h. */
#include "controller/cli/model/broker_condition.h"
#include "common/base/text.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"

#define ASK_MS 2000

/* What an older broker keeps free, as far as the cluster's records say it; other brokers write
 * until nothing is left. */
static int64_t kept_free(const struct view *v, int32_t broker)
{
	struct dynamic_conf file = { 0 }, conf;
	const char *by_default = dynamic_conf_row(STR("log.dir.free.bytes.min"))->def;

	if (!view_is_complete(v) || parse_i64(str_of(by_default), &file.free_bytes_min))
		return 1;
	dynamic_conf_of(&file, v->image, broker, &conf);
	return conf.free_bytes_min;
}

static Weir__LogDirCondition *
dir_of(struct cli *cli, const struct describe_log_dirs_response_result *r, int64_t free_bytes_min)
{
	Weir__LogDirCondition *d = arena_must(&cli->mem, sizeof(*d));

	weir__log_dir_condition__init(d);
	d->path = (char *)(uintptr_t)cli_z(cli, r->log_dir);
	d->is_offline = r->error_code != KERR_NONE;
	d->has_free_bytes = d->has_total_bytes = !d->is_offline && r->total_bytes > 0;
	d->free_bytes = r->usable_bytes;
	d->total_bytes = r->total_bytes;
	d->free_bytes_min = free_bytes_min;
	d->is_full = d->has_free_bytes && d->free_bytes < free_bytes_min;
	return d;
}

static const Weir__BrokerCondition *ask(struct cli *cli, const struct view *v,
					const struct image_broker *b)
{
	Weir__BrokerCondition *c = arena_must(&cli->mem, sizeof(*c));
	struct describe_log_dirs_response out;

	if (cluster_request(cli, b->id, requests_build_describe_log_dirs(false, &out), ASK_MS))
		return NULL;
	weir__broker_condition__init(c);
	c->dirs = arena_must(&cli->mem, (size_t)(out.n_results + 1) * sizeof(*c->dirs));
	for (int32_t i = 0; i < out.n_results; i++)
		c->dirs[c->n_dirs++] = dir_of(cli, &out.results[i], kept_free(v, b->id));
	return c;
}

const Weir__BrokerCondition *broker_condition(struct cli *cli, const struct view *v,
					      const struct image_broker *b)
{
	const Weir__BrokerState *state = view_broker_state(v, b->id);

	if (state && state->condition)
		return state->connected && !state->is_report_late ? state->condition : NULL;
	return b->is_fenced && !b->is_held ? NULL : ask(cli, v, b);
}
