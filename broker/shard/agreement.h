/* agreement.h - whether the other nodes confirm this broker's clock and settings. */
#pragma once

struct partition;
/* EVIDENCE_AGREED_CLOCK and EVIDENCE_AGREED_CONFIG (core/discard_rule.h), as far as they hold. */
unsigned agreement_evidence(const struct partition *);
