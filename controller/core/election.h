/* election.h - who leads, who is in sync and who is eligible after a change: the one routine for
 * every change.
 *
 * Pure arithmetic over one partition.  The rule is Kafka's PartitionChangeBuilder with eligible
 * leader replicas (KIP-966):
 *
 *   ISR    may lead; the leader counts them.  While it is smaller than min.insync.replicas nothing
 *          more is committed (replica.c)
 *   ELR    left the ISR while it was that small: they have all that is committed and may lead when
 *          the ISR is empty.  Empty while the ISR is large enough; who loses records leaves it
 *   last known leader      of a partition without one (last_known_elr): it may lead when nobody is
 *          left in ISR and ELR, which takes as many losses as min.insync.replicas; such an election
 *          counts as unclean, but accepts no loss: a replica that has more may replace it
 *
 *   leader epoch      grows whenever the record sets the leader
 *   partition epoch   grows with every change; a change that changes nothing emits nothing */
#pragma once
#include "common/meta/image.h"

enum election_kind {
	ELECT_ONLINE, /* keep the leader if it can lead, else the first replica that can */
	ELECT_PREFERRED,         /* the first replica of the assignment if it can lead */
	ELECT_UNCLEAN,           /* as ONLINE; if nobody eligible can lead, anyone alive */
};

enum leader_basis { /* LeaderBasis of records.proto */
	BASIS_CLEAN,
	BASIS_LOSS_ACCEPTED = WEIR__LEADER_BASIS__LOSS_ACCEPTED,
	BASIS_UNVERIFIED = WEIR__LEADER_BASIS__UNVERIFIED,
};

struct reassignment {                    /* replicas: the targets, then what is to be removed */
	struct image_ids replicas, adding, removing;
};

struct election {
	const struct image *image;
	const struct image_topic *topic;
	int32_t partition;
	enum election_kind kind;
	int32_t leaving;                 /* a broker that cannot lead whatever the image says; -1 */
	int32_t lossy;                   /* a broker that may lack what it had: in no ELR; -1 */
	bool is_damaged; /* and surely does: nor is it waited for as the last leader */
	int32_t offline, online;         /* a broker whose replica cannot be used, can again; -1 */
	struct image_ids isr;            /* the ISR to be; may be empty */
	const struct reassignment *reassign;     /* begun or cancelled here; NULL: as it stands */
	struct image_ids best_first;     /* measured candidates of ELECT_UNCLEAN */
	bool is_recovered;               /* the leader reports the end of recovery */
	int32_t min_isr;                 /* the topic's min.insync.replicas */
	/* For ctl_divergence.c, whose `isr` names a replica that was not in sync: */
	enum leader_basis basis;
	bool forgets_elr;                /* no other replica is known to be complete */
	bool renews_epoch;               /* even if the leader stays */
	bool begins_recovery;            /* the leader has to report where its log ends */
};

enum elected_part { /* of a partition, in whose record it stands when it has changed */
	ELECTED_LEADER = 1 << 0,
	ELECTED_ISR = 1 << 1,
	ELECTED_ELR = 1 << 2,
	ELECTED_LAST_KNOWN = 1 << 3,
	ELECTED_REPLICAS = 1 << 4,
	ELECTED_ADDING = 1 << 5,
	ELECTED_REMOVING = 1 << 6,
	ELECTED_OFFLINE = 1 << 7,
	ELECTED_RECOVERY = 1 << 8,
};
struct elected {
	struct image_partition to;       /* the partition after the change */
	uint32_t changed;                /* enum elected_part; 0: nothing is to be recorded */
	bool is_unclean, is_last_known;
	enum leader_basis basis;
};

struct elected elect(const struct election *);
