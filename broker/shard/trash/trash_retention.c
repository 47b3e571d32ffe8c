/* trash_retention.c - see trash_retention.h. */
#include "broker/shard/trash/trash_retention.h"

#include "broker/shard/base/shard.h"

#define KEEP_MS_MAX (INT64_MAX / 4)
#define DELAY_OF_TOPIC STR("file.delete.delay.ms")
#define DELAY_OF_BROKER STR("log.segment.delete.delay.ms")

static bool has_delay(const struct image_config *v, int32_t n)
{
	for (int32_t i = 0; i < n; i++)
		if (str_eq(v[i].name, DELAY_OF_BROKER))
			return true;
	return false;
}

static bool is_delay_explicit(const struct shard *s, const struct image_topic *t)
{
	const struct broker *b = s->broker;
	const struct image_broker *self = image_broker(s->image, b->conf->node_id);

	return (t && !str_null(image_topic_config(t, DELAY_OF_TOPIC))) ||
	       (self && has_delay(self->configs, self->n_configs)) ||
	       has_delay(s->image->broker_configs, s->image->n_broker_configs) ||
	       conf_is_set(b->store, conf_find(b->rows, b->n_rows, DELAY_OF_BROKER));
}

int64_t trash_retention_choose(const struct shard *s, const struct image_topic *t)
{
	const struct broker_conf *c = s->broker->conf;
	struct topic_conf conf;

	if (s->dynamic.trash_retention_ms == 0 || !is_delay_explicit(s, t))
		return s->dynamic.trash_retention_ms;
	topic_conf_of(&c->topic, s->image, c->node_id, t, &conf);
	return i64_min(conf.file_delete_delay_ms, KEEP_MS_MAX);
}

/* Without metadata the broker cannot know whether the retention was raised. */
int64_t trash_retention_get_floor(const struct shard *s)
{
	if (!s->image)
		return KEEP_MS_MAX;
	return is_delay_explicit(s, NULL) ? 0 : s->dynamic.trash_retention_ms;
}

int64_t trash_retention_apply_floor(const Weir__TrashEntry *e, int64_t floor_ms)
{
	for (size_t i = 0; i < e->n_configs; i++)
		if (str_eq(str_of(e->configs[i]->name), DELAY_OF_TOPIC))
			return e->keep_ms;
	return i64_max(e->keep_ms, floor_ms);
}
