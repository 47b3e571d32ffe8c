/* ctl_tier.h - the controller's decisions about tiered storage (common/meta/remote_log.h). */
#pragma once
#include "controller/core/decide.h"

void decide_alter_tier(struct ctl_result *, const struct ctl_cmd *);
void decide_purge_tier(struct ctl_result *, const struct ctl_cmd *);

/* A broker may see the state between two records, so the order matters.  None calls view(). */
/* After the topic's removal. */
void emit_remote_deletion(struct ctl_result *, const struct image_topic *);
/* Before the record that brings the topic back. */
void emit_remote_undeletion(struct ctl_result *, struct uuid topic_id);
/* Before a mirror's truncation order. */
void emit_remote_truncation(struct ctl_result *, const struct image_topic *, int32_t partition,
			    int64_t offset);

/* ctl_tier_config.c */
/* Why no topic can be tiered now; NULL: every broker has a store. */
const char *explain_missing_store(struct ctl_result *);
/* Kafka's rules for the configs of tiered storage.  The topic is NULL if it is new. */
struct kerr_why check_tier_configs(struct ctl_result *, const struct image_topic *,
				   const struct topic_conf *to);
/* Refuses remote.storage.enable=true while a broker has no store. */
struct kerr_why check_tier_switch(struct ctl_result *, struct str name, struct str value);
