/* group_configs.c - copies the configs that are set on the share groups of mirrored topics.  One
 * that cannot be copied does not hold up a switch, which warns of it. */
#include "broker/coord/share/share_bounds.h"
#include "broker/mirror/core/config_rules.h"
#include "broker/mirror/manager/requests.h"
#include "broker/mirror/manager/round.h"
#include "common/meta/config/group_conf.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"

#define DESCRIBED_MAX 100 /* groups in one request */
#define SET_ON_GROUP 8    /* Kafka's DYNAMIC_GROUP_CONFIG */

static void note_skipped(struct task_call *c, const struct source_group *g, struct str config,
			 const char *why)
{
	task_note(c->task, MIRROR_NOTE_CAUTION,
		  arena_printf(&c->arena, "%.*s of %.*s", STR_ARG(config), STR_ARG(g->id)),
		  "share group %.*s does not get the source's %.*s: %s", SHOWN_ID(g),
		  STR_ARG(config), why);
}

static struct str find_override(const struct describe_configs_response_result *in, struct str name)
{
	for (int32_t i = 0; i < in->n_configs; i++)
		if (in->configs[i].config_source == SET_ON_GROUP &&
		    str_eq(in->configs[i].name, name))
			return in->configs[i].value;
	return (struct str){ 0 };
}

static bool admit_value(struct task_call *c, const struct source_group *g, struct str name,
			struct str value)
{
	const struct mirror_manager *m = c->task->manager;
	const struct image_topic *topic = image_topic_named(m->image, str_trim(value));
	char sentence[MIRROR_NOTE_MAX / 2];
	struct text why;

	text_init(&why, sentence, sizeof(sentence));
	/* Brokers write dead letters with their own permissions. */
	if (str_eq(name, STR(GROUP_DEAD_LETTER_TOPIC)) && topic && !mirror_owns_topic(m, topic))
		text_printf(&why,
			    "topic %.*s is this cluster's own. Set the config here, or rejected "
			    "records are dropped",
			    STR_ARG(topic->name));
	else if (share_bounds_check(m->shard, name, str_trim(value), &why) &&
		 !group_conf_check(name, value, sentence, sizeof(sentence)))
		return true;
	note_skipped(c, g, name, sentence);
	return false;
}

static void plan_group(struct task_call *c, struct source_group *g,
		       const struct describe_configs_response_result *in, struct task_list *changes)
{
	if (!g->configs)
		g->configs = mem_alloc(sizeof(*g->configs) * (size_t)group_conf_n_rows);
	for (int i = 0; i < group_conf_n_rows; i++) {
		struct str name = str_of(group_conf_rows[i].name), value = find_override(in, name);
		struct str here = image_group_config(c->task->manager->image, g->id, name);

		switch (mirror_judge_group_config(&g->configs[i], value, here)) {
		case GROUP_CONFIG_KEEP: break;
		case GROUP_CONFIG_CONFLICT:
			note_skipped(c, g, name, "it has another value here, which you can unset");
			break;
		case GROUP_CONFIG_COPY:
			if (str_null(value) || admit_value(c, g, name, value))
				mirror_add_config_change(c->task, changes, IMAGE_GROUP, g->id,
							 name.at, value);
		}
	}
}

static void request_configs(struct mirror_task *, struct task_queue *);

static void on_configs(struct task_call *c, const void *response)
{
	const struct describe_configs_response *r = response;
	struct task_list changes = { 0 };

	if (!r)
		return;
	for (int32_t i = 0; i < r->n_results; i++) {
		const struct describe_configs_response_result *in = &r->results[i];
		struct source_group *g =
			strmap_find(&c->task->manager->source_groups, in->resource_name);

		if (!g)
			continue;
		if (in->error_code == KERR_GROUP_AUTHORIZATION_FAILED)
			note_skipped(
				c, g, STR("configs"),
				"the source denies DESCRIBE_CONFIGS on it to the mirror's user");
		else if (in->error_code != KERR_NONE)
			note_skipped(c, g, STR("configs"), kerr_name(in->error_code));
		else if (memchr(g->id.at, 0, g->id.n))
			note_skipped(c, g, STR("configs"), "its id contains a NUL byte");
		else
			plan_group(c, g, in, &changes);
	}
	mirror_alter_configs(c->task, &changes);
	request_configs(c->task, c->arg);
}

static void request_configs(struct mirror_task *t, struct task_queue *queue)
{
	int32_t n = i32_min(queue->items.n - queue->n_taken, DESCRIBED_MAX);
	struct describe_configs_request *request;
	struct task_call *c;

	if (n == 0)
		return;
	c = task_call_new(t, on_configs, queue);
	request = TASK_NEW(c, describe_configs_request, 1);
	request->resources = TASK_NEW(c, describe_configs_request_resource, n);
	request->n_resources = n;
	for (int32_t i = 0; i < n; i++) {
		const struct source_group *g = task_dequeue(queue);

		request->resources[i].resource_type = IMAGE_GROUP;
		request->resources[i].resource_name = g->id;
	}
	task_send_source(c, queue->key, API_DESCRIBE_CONFIGS, 1, 4, request);
}

void group_configs_copy(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;

	for (int32_t i = 0; i < round->config_queues.n; i++)
		request_configs(t, round->config_queues.v[i]);
}
