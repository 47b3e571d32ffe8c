/* ctl_demote.h - records demotions of log directories, and moves leaders and ISRs accordingly
 * (common/meta/demotion.h). */
#pragma once
#include "controller/core/decide.h"

void decide_demote_dirs(struct ctl_result *, const struct ctl_cmd *);
void decide_mark_full_dirs(struct ctl_result *, const struct ctl_cmd *);
/* Repeated while a demotion lasts, because partitions are created and other replicas catch up. */
void decide_relieve_demoted(struct ctl_result *, const struct ctl_cmd *);
void renew_demotions(struct ctl_result *); /* after the record that begins a term */
