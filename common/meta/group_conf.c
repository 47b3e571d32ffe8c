#include "common/meta/group_conf.h"

#include "common/base/text.h"
#include "common/meta/kafka_options.h"

#define AT(field) offsetof(struct group_conf, field)

/* Defaults are the broker's: group.* in its file. */
const struct conf_row group_conf_rows[] = {
	{ "consumer.session.timeout.ms", "group.consumer.session.timeout.ms", CONF_I32,
	  AT(session_ms), 1000, 1800000, NULL, NULL, true,
	  .doc = "a member that sends no heartbeat for this long is removed from the group" },
	{ "consumer.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms", CONF_I32,
	  AT(heartbeat_ms), 50, 60000, NULL, NULL, true,
	  .doc = "interval between a member's heartbeats while the group is stable" },
	{ "consumer.assignment.interval.ms", "group.consumer.assignment.interval.ms", CONF_I32,
	  AT(assignment_ms), 0, 15000, NULL, NULL, true,
	  .doc = "minimum time between two assignments" },
};
const int group_conf_n_rows = (int)ARRAY_LEN(group_conf_rows);

const struct conf_row *group_conf_row(struct str name)
{
	for (int i = 0; i < group_conf_n_rows; i++)
		if (str_eq(str_of(group_conf_rows[i].name), name))
			return &group_conf_rows[i];
	return NULL;
}

enum err group_conf_check(struct str name, struct str value, char *why, size_t cap)
{
	const struct conf_row *row = group_conf_row(name);
	const char *near = conf_nearest(group_conf_rows, group_conf_n_rows, name);
	const struct kafka_option *refused = kafka_option_find_group(name);
	struct text t;

	if (row)
		return conf_check(row, value, why, cap);
	text_init(&t, why, cap);
	if (refused) {
		text_printf(&t, "%s cannot be set: %s", refused->name, refused->why);
		return ERR_UNSUPPORTED;
	}
	text_printf(&t, "Unknown group config name: %.*s", (int)name.n, name.at);
	if (near)
		text_printf(&t, "; did you mean %s?", near);
	return ERR_NOT_FOUND;
}

/* Checked when they were stored; what this version cannot read is as if it were not there. */
struct group_conf group_conf_of(const struct image *im, struct str group)
{
	const struct image_group *g = im->n_groups > 0 ? image_group(im, group) : NULL;
	struct group_conf c = { 0, 0, -1 };

	for (int32_t i = 0; g && i < g->n_configs; i++) {
		const struct conf_row *row = group_conf_row(g->configs[i].name);
		int32_t v;

		if (row && parse_i32(str_trim(g->configs[i].value), &v) == ERR_OK)
			memcpy((char *)&c + row->at, &v, sizeof(v));
	}
	return c;
}
