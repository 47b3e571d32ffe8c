/* balancer_conf.h - the balancer's settings, which are dynamic configs of the whole cluster.
 *
 * They are in no node's file, so every controller and every broker has the same values. */
#pragma once
#include "common/base/conf/conf.h"
#include "common/meta/image.h"

#define BALANCER_CONF_PREFIX "balancer."

enum balancer_mode { BALANCER_OFF, BALANCER_ADVISE, BALANCER_AUTO };

struct balancer_conf {
	int32_t mode; /* enum balancer_mode */
	int64_t interval_ms, lost_ms, settle_ms, stall_ms, hold_ms;
	int64_t disk_percent, tolerance_percent, min_bytes, min_rate;
	int64_t moves_max;
};

extern const struct conf_row balancer_conf_rows[];
extern const int balancer_conf_n_rows;

const struct conf_row *balancer_conf_row(struct str name); /* NULL: there is none */
/* Checks a broker config whose name has the prefix.  `why` gets a sentence with the way out. */
must_check enum err balancer_conf_check(struct str name, struct str value, bool is_cluster_wide,
					char *why, size_t cap);
struct balancer_conf balancer_conf_of(const struct image *);
