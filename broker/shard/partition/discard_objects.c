/* discard_objects.c - see discard_objects.h. */
#include "broker/shard/partition/discard_objects.h"

#include "broker/core/partition/discard_rule.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tier/object_removal.h"
#include "common/base/log.h"

bool discard_allows_objects(const struct shard *s, unsigned evidence)
{
	if (agreement_confirms_clock(s->broker, s->id))
		evidence |= EVIDENCE_AGREED_CLOCK;
	return discard_decide(DISCARD_GARBAGE, evidence) != DISCARD_REFUSE;
}

enum err discard_objects(struct shard *s, struct object_removal *r, struct str topic,
			 unsigned evidence)
{
	if (!discard_allows_objects(s, evidence))
		return ERR_DENIED;
	log_info("discard", "deleting objects", F_STR("topic", topic),
		 F_I64("partition", r->object.partition), F_I64("objects", r->n),
		 F_Z("reason", discard_reason_text(DISCARD_GARBAGE)));
	object_removal_submit(s->env, r);
	return ERR_OK;
}
