/* balancer_conf.c - see balancer_conf.h. */
#include "common/meta/config/balancer_conf.h"

#include "common/base/text.h"
#include "common/meta/config/topic_conf.h"

#define AT(field) offsetof(struct balancer_conf, field)
#define LONGEST (INT64_MAX / 1024)
/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define I64(name, field, lo, hi, def, text)                                                        \
	{                                                                                          \
		name, NULL, CONF_I64, AT(field), lo, hi, def, NULL, true, .doc = (text)            \
	}
/* clang-format on */

const struct conf_row balancer_conf_rows[] = {
	{ "balancer.mode", NULL, CONF_ENUM, AT(mode), 0, 0, "advise", "off,advise,auto", true,
	  .doc = "whether the balancer is idle, only plans moves, or also carries them out" },
	I64("balancer.broker.lost.ms", lost_ms, 0, LONGEST, "900000",
	    "time for which a broker may be away before its replicas are rebuilt on other brokers"),
	I64("balancer.disk.max.percent", disk_percent, 1, 100, "85",
	    "share of a disk's capacity that its replicas should not exceed, by the forecast"),
	I64("balancer.tolerance.percent", tolerance_percent, 1, 100, "10",
	    "deviation from the mean disk use or leader traffic that still counts as even"),
	I64("balancer.min.bytes", min_bytes, 0, LONGEST, "1073741824",
	    "a broker or disk that deviates from its share by fewer bytes counts as even"),
	I64("balancer.min.bytes.per.second", min_rate, 0, LONGEST, "10485760",
	    "a broker whose leader traffic deviates from the mean by less counts as even"),
	I64("balancer.moves.max", moves_max, 1, 100, "3",
	    "number of the balancer's copies in which one broker takes part at the same time; "
	    "a repair waits only for other repairs"),
	I64("balancer.interval.ms", interval_ms, 50, 3600000, "10000",
	    "interval at which brokers report their load and the balancer plans"),
	I64("balancer.settle.ms", settle_ms, 0, LONGEST, "120000",
	    "time in which only repairs begin after a broker joined, left or returned, or another "
	    "controller became active"),
	I64("balancer.move.stall.ms", stall_ms, 100, LONGEST, "600000",
	    "a move that copies nothing for this long is cancelled and planned again"),
	I64("balancer.operator.hold.ms", hold_ms, 0, LONGEST, "86400000",
	    "time after an operator's reassignment in which the balancer only replaces lost "
	    "replicas of the partition"),
};
const int balancer_conf_n_rows = (int)ARRAY_LEN(balancer_conf_rows);

const struct conf_row *balancer_conf_row(struct str name)
{
	return conf_find(balancer_conf_rows, balancer_conf_n_rows, name);
}

enum err balancer_conf_check(struct str name, struct str value, bool is_cluster_wide, char *why,
			     size_t cap)
{
	const struct conf_row *row = balancer_conf_row(name);
	const char *near = conf_nearest(balancer_conf_rows, balancer_conf_n_rows, name);
	struct text t;

	if (row != NULL && is_cluster_wide)
		return conf_check(row, value, why, cap);
	text_init(&t, why, cap);
	if (row != NULL) {
		text_printf(&t, "%s applies to the whole cluster: weir configs set brokers/ %s=...",
			    row->name, row->name);
		return ERR_INVALID;
	}
	if (str_eq(name, STR(TOPIC_CONF_PINNED))) {
		text_str(&t, STR(TOPIC_CONF_PINNED " applies to a topic: weir configs set "
						   "topics/NAME " TOPIC_CONF_PINNED "=true"));
		return ERR_INVALID;
	}
	text_printf(&t, "Unknown balancer config name: %.*s", (int)name.n, name.at);
	if (near != NULL)
		text_printf(&t, "; did you mean %s?", near);
	return ERR_NOT_FOUND;
}

/* Leaves the field alone if the value does not fit: earlier releases stored it unchecked. */
static void set_field(struct balancer_conf *c, const struct conf_row *row, struct str value)
{
	struct str rest = str_of(row->values), word;
	int64_t number;

	value = str_trim(value);
	for (int32_t i = 0; row->type == CONF_ENUM && str_cut(&rest, ',', &word); i++)
		if (str_same(word, value))
			c->mode = i;
	if (row->type == CONF_I64 && parse_i64(value, &number) == ERR_OK && number >= row->min &&
	    number <= row->max)
		memcpy((char *)c + row->at, &number, sizeof(number));
}

struct balancer_conf balancer_conf_of(const struct image *im)
{
	struct balancer_conf c = { 0 };

	for (int i = 0; i < balancer_conf_n_rows; i++)
		set_field(&c, &balancer_conf_rows[i], str_of(balancer_conf_rows[i].def));
	for (int32_t i = 0; i < im->n_broker_configs; i++) {
		const struct conf_row *row = balancer_conf_row(im->broker_configs[i].name);

		if (row != NULL)
			set_field(&c, row, im->broker_configs[i].value);
	}
	return c;
}
