/* agreement.c - see agreement.h. */
#include "broker/shard/agreement.h"

#include "broker/core/discard_rule.h"

unsigned agreement_evidence(const struct partition *p)
{
	(void)p;
	return EVIDENCE_AGREED_CLOCK | EVIDENCE_AGREED_CONFIG;
}
