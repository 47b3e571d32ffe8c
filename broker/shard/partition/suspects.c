#include "broker/shard/partition/suspects.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"

void suspects_add(struct partition *p)
{
	if (!p->suspect.node.next && p->shard->service_check)
		list_push_back(&p->shard->suspects, &p->suspect.node);
}

void suspects_remove(struct partition *p)
{
	if (p->suspect.node.next)
		list_remove(&p->suspect.node);
	p->suspect = (struct suspicion){ 0 };
}

static struct outage_facts collect_facts(const struct partition *p)
{
	struct dirs *dirs = p->shard->broker->dirs;

	return (struct outage_facts){
		.now_ms = env_mono_ms(p->shard->env),
		.high_watermark = p->replica.high_watermark,
		.log_end = p->replica.log_end,
		.is_disk_exhausted = dirs_is_exhausted(dirs, p->dir),
		.is_present = { [OUTAGE_MIN_ISR] = !replica_has_enough(&p->replica),
				[OUTAGE_FULL_DISK] = dirs_is_full(dirs, p->dir),
				[OUTAGE_FULL_FOLLOWER] = replica_needs_full(&p->replica),
				[OUTAGE_HUNG_DISK] = dirs_is_stalled(dirs, p->dir),
				[OUTAGE_RECOVERING] = p->replica.is_recovering },
	};
}

void suspects_note_failure(struct partition *p, struct outage failure)
{
	struct outage_facts facts;

	if (!p->shard->service_check || !partition_is_leader(p))
		return;
	facts = collect_facts(p);
	outage_add_failure(&p->suspect.outage, failure, &facts);
	suspects_add(p);
}

void suspects_note_refusal(struct partition *p, enum outage_cause cause)
{
	suspects_note_failure(p, (struct outage){ cause, .since_ms = env_mono_ms(p->shard->env) });
}

int64_t suspects_measure_outage_ms(const struct partition *p)
{
	struct outage_facts facts = collect_facts(p);

	return outage_measure_ms(&p->suspect.outage, &facts);
}
