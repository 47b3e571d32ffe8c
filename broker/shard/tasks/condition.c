/* condition.c - see condition.h. */
#include "broker/shard/tasks/condition.h"

#include <stdatomic.h>

#include "broker/shard/base/agreement.h"
#include "broker/shard/base/client_report.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/disk_forecast.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tasks/dead_letter_faults.h"
#include "broker/shard/tasks/service_check.h"
#include "broker/shard/tier/store_monitor.h"
#include "broker/shard/tls/tls_findings.h"
#include "common/audit/audit.h"
#include "common/base/log.h"
#include "common/base/words.h"

#define LIMIT_MS 10000 /* a caller that was turned away comes again sooner */

static void fill_dir(Weir__LogDirCondition *to, const struct dir *from, int64_t free_bytes_min,
		     int64_t now_ms)
{
	int64_t full_at_ms = atomic_load(&from->full_at_ms);

	weir__log_dir_condition__init(to);
	to->path = (char *)(uintptr_t)from->path;
	to->has_is_offline = to->has_is_full = true;
	to->is_offline = atomic_load(&from->offline);
	to->is_full = atomic_load(&from->is_full);
	to->total_bytes = atomic_load(&from->total_bytes);
	to->has_free_bytes = to->has_total_bytes = to->total_bytes > 0;
	to->free_bytes = atomic_load(&from->free_bytes);
	to->total_inodes = atomic_load(&from->total_inodes);
	to->has_free_inodes = to->has_total_inodes = to->total_inodes > 0;
	to->free_inodes = atomic_load(&from->free_inodes);
	to->has_free_bytes_min = true;
	to->free_bytes_min = free_bytes_min;
	to->has_full_in_ms = full_at_ms > 0;
	to->full_in_ms = i64_max(full_at_ms - now_ms, 0);
}

/* Once, before callers are turned away, and once when it is over. */
static void note_room(struct broker *b, int64_t used, int64_t used_max)
{
	bool is_near = used_max - used <= used_max / (b->is_near_limit ? 5 : 10);

	if (is_near == b->is_near_limit)
		return;
	b->is_near_limit = is_near;
	if (is_near)
		log_warn("broker",
			 "few file descriptors are left: raise LimitNOFILE (ulimit -n), or new "
			 "connections will be refused",
			 F_I64("used", used), F_I64("used_max", used_max));
	else
		log_info("broker", "enough file descriptors are free again", F_I64("used", used),
			 F_I64("used_max", used_max));
}

/* Critical without keys: that also stops a rolling restart before the next broker loses its own. */
static void check_token_keys(const struct broker *b, struct arena *mem, Weir__NodeFindings *all)
{
	for (int i = 0; i < b->conf->n_listeners; i++) {
		const struct oauth_keys_status *s = b->token_status[i];
		struct str name = b->conf->listener[i].name;

		if (s && s->has_keys && !s->failure[0])
			findings_add(mem, all, CHECK_TOKEN_KEYS, GRADE_OK,
				     "every OAUTHBEARER listener has its keys");
		else if (s)
			findings_add(mem, all, CHECK_TOKEN_KEYS,
				     s->has_keys ? GRADE_WARNING : GRADE_CRITICAL,
				     "broker %d: its listener %.*s %s (%s): check "
				     "sasl.oauthbearer.jwks.endpoint.url",
				     b->conf->node_id, (int)name.n, name.at,
				     s->has_keys ? "cannot refresh its OAuth keys, and a restart "
						   "would lose them"
						 : "has no OAuth keys, so no token is accepted",
				     s->failure[0] ? words_shown(mem, s->failure)
						   : "they have not been read yet");
	}
}

void condition_fill(struct condition *c, struct broker *b, struct arena *mem)
{
	struct env *env = b->shards[0]->env;
	int64_t limit_ms = atomic_load(&b->limit_ms);

	weir__broker_condition__init(&c->message);
	c->message.findings = findings_new(mem);
	c->message.client_findings = b->client_report ? b->client_report->findings : NULL;
	c->message.dirs = c->dirs;
	for (int i = 0; i < b->dirs->n; i++) {
		c->dirs[c->message.n_dirs++] = &c->dir[i];
		fill_dir(&c->dir[i], &b->dirs->v[i], atomic_load(&b->free_bytes_min),
			 env_wall_ms(env));
	}
	if (env->peers->count_descriptors) {
		c->message.has_files = c->message.has_files_max = true;
		c->message.files = env->peers->count_descriptors();
		c->message.files_max = env->peers->get_descriptor_limit();
		note_room(b, c->message.files, c->message.files_max);
	}
	c->message.has_uncompacted = true;
	c->message.uncompacted = compacting_troubles(b->compacting, c->uncompacted_first,
						     sizeof(c->uncompacted_first));
	if (c->message.uncompacted > 0)
		c->message.uncompacted_first = c->uncompacted_first;
	c->message.has_rotten = c->message.has_mended = true;
	c->message.rotten = disk_forecast_corrupt(b->disk_forecast, c->rotten_first,
						  sizeof(c->rotten_first), &c->message.mended);
	if (c->message.rotten > 0)
		c->message.rotten_first = c->rotten_first;
	tls_findings_fill(&c->message, b, mem);
	check_token_keys(b, mem, c->message.findings);
	service_check_report(b, mem, c->message.findings);
	dead_letter_faults_report(b->dead_letter_faults, mem, c->message.findings);
	store_monitor_report(b, mem, c->message.findings);
	audit_add_findings(mem, c->message.findings);
	findings_merge(mem, c->message.findings, b->mirror_findings);
	c->message.has_is_clock_unconfirmed = true;
	c->message.is_clock_unconfirmed = !agreement_confirms_clock(b, 0);
	c->message.has_is_at_limit = true;
	c->message.is_at_limit = limit_ms > 0 && env_mono_ms(env) - limit_ms < LIMIT_MS;
}

void condition_note_limit(struct broker *b, int64_t now_ms)
{
	atomic_store(&b->limit_ms, now_ms);
}
