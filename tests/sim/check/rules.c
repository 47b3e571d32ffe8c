#include "tests/sim/check/rules.h"

#include <stdarg.h>
#include <stdio.h>

#include "tests/sim/world/cluster.h"

#define MESSAGE_BYTES 400

static const struct rule rules[] = {
	/* partition logs: check.c, check_log.c */
	{ 1, "a leader's high watermark never goes back within its leader epoch" },
	{ 2, "log start <= high watermark <= log end, on every replica" },
	{ 3, "what was committed stays, unless an unclean election was allowed" },
	{ 4, "the same epoch and offset have the same bytes and the same predecessor everywhere" },
	{ 5, "replicas are equal below their high watermarks" },
	{ 6, "the leader of the newest epoch has every committed record" },
	{ 7, "every member of the ISR or ELR that is alive has every committed record" },
	{ 8, "a committed record is on some replica" },
	{ 9, "a leader epoch has one leader" },
	{ 10, "the epoch cache agrees with the leader epoch in every batch" },
	{ 11, "no replica truncates records that it knows to be committed" },
	{ 12, "offsets follow each other without holes, every batch is whole" },
	{ 13, "a follower that took records in an epoch is never ahead of that epoch's leader" },
	{ 14, "consumers are given what lies between log start and high watermark, in order" },
	{ 15, "what a consumer was once given at an offset never changes" },
	{ 16,
	  "an acks=all write is acknowledged only when the whole ISR, of sufficient size, has it" },
	{ 62, "a waiting fetch is completed when records are available for it" },
	/* metadata: check_meta.c */
	{ 17, "the ISR is a part of the assignment" },
	{ 18, "the leader is in the ISR, or there is none" },
	{ 19, "ELR and ISR are disjoint; the ELR is empty while the ISR has min.insync.replicas" },
	{ 20, "a fenced broker leads nothing and is in no ISR, unless it is the last" },
	{ 21, "every change moves the partition epoch, every new leader the leader epoch" },
	{ 22, "a new process gets a higher broker epoch, the same process keeps its own" },
	{ 23, "the replicas that a leader waits for include the controller's ISR" },
	{ 24, "a leader without a pending AlterPartition has the controller's ISR" },
	{ 25, "the same offset of the metadata log gives the same image everywhere" },
	{ 26, "an unclean election happens only where the topic allows it" },
	{ 27, "topic ids are never used again; only a deleted topic's data may go" },
	{ 28, "no producer id is given twice" },
	{ 70, "a broker's metadata never goes back, nor switches to another history" },
	/* the quorum: check_quorum.c */
	{ 29, "a term has one leader, and one process of it" },
	{ 30, "a controller's term never goes back, even across restarts" },
	{ 31, "a controller's vote never changes within a term, nor is it forgotten" },
	{ 32, "a controller's commit offset never goes back, and covers only committed records" },
	{ 35, "a committed record never changes, and is the same on every controller" },
	{ 39, "a controller's state follows from the committed records" },
	/* producers: check_log.c */
	{ 42, "a producer's epochs never go back in a log" },
	{ 43, "a producer's sequence has no gap and no duplicate" },
	{ 44, "no producer state refers to a batch that its log does not have" },
	/* transactions: txns.c, check_txn.c */
	{ 45, "a transaction that is decided has the same markers everywhere" },
	{ 46, "read_committed consumers are given all of a transaction or nothing" },
	{ 47, "the last stable offset lies before open transactions, and after completed ones" },
	{ 49, "a transaction's offsets and its records take effect together, or never" },
	{ 60, "a transactional id has one producer: requests of its predecessor are refused" },
	{ 61, "a transactional producer without a rival or a timeout is not fenced" },
	/* groups: group.c, member.c */
	{ 50, "a group is told the last offset that was committed, and it never goes back" },
	{ 51, "a partition has one owner in a generation, and earlier generations are refused" },
	{ 58, "a member is removed when it timed out or left, and not before" },
	{ 59, "a group skips no record" },
	{ 77, "a group is never given an offset that was committed for another topic id" },
	/* storage: check_log.c, check_end.c */
	{ 52, "a process that ended lost nothing, a power loss nothing reported as durable" },
	{ 53, "the indexes find what a scan finds" },
	{ 55, "an idle cluster opens no more files and takes no more memory" },
	{ 56, "in the end a replica lies in one log directory" },
	/* compaction: table.c, check_table.c, check_copies.c */
	{ 63, "compaction keeps the last record of each key, and every consumer gets it" },
	{ 64, "a tombstone or a marker stays as long as the records that it refers to" },
	{ 65, "after an unclean election, the replicas in the ISR have the same table" },
	/* full disks: full_disks.c */
	{ 79, "a full disk fails no log directory, and a stalled follower stays out of the ISR" },
	{ 80, "with all disks at the reserve, offsets are committed and transactions end" },
	/* the balancer: check_balancer.c, balancing.c */
	{ 89, "the balancer's moves cost no replica in sync, and leave an operator's moves alone" },
	{ 90, "without faults and load, the balancer finishes its plan and moves nothing more" },
	/* administration: admin.c */
	{ 57, "the client that creates a topic is not told that it already exists" },
	{ 72,
	  "no record is deleted before its time by the true clock and the most lenient setting" },
	/* Fetch responses: check_fetch.c */
	{ 81, "a Fetch response has whole batches within its limits, and only their aborts" },
	/* share groups: shares.c, shares_stored.c */
	{ 82, "a share group finishes a record only when it is accepted, rejected or exhausted" },
	{ 83, "a record is held by one live share consumer at a time" },
	{ 84, "only a reset brings back a record whose accept or reject was confirmed" },
	{ 85, "a delivery count stays within the limit, and rises after a confirmed release" },
	{ 86, "a record is archived only after its dead letter is committed" },
	{ 87, "a read_committed share group gets no record of an open or aborted transaction" },
	{ 88, "without faults, a share group finishes all records" },
	/* disks: disk_cache.c */
	{ 91, "a shard uses only cached pages, and neither syncs nor changes a directory" },
	{ 92, "health does not say ok while requests fail for 10 s" },
	{ 93, "health says ok within 30 s after the faults" },
	/* tiered storage: check_tier.c, check_bucket.c */
	{ 94, "no record within retention is missing from both tiers" },
	{ 95, "a remote segment exists, and equals the committed log and its transactions" },
	{ 96, "no key is written with two contents" },
	{ 97, "the metadata names every object in the store" },
	{ 98, "without faults, uploads, retention and the deletion of garbage catch up" },
};

const struct rule *rule_find(int number)
{
	for (size_t i = 0; i < ARRAY_LEN(rules); i++)
		if (rules[i].number == number)
			return &rules[i];
	return NULL;
}

const struct rule *rule_at(int i)
{
	return i >= 0 && i < (int)ARRAY_LEN(rules) ? &rules[i] : NULL;
}

void rule_broken(int number, const char *fmt, ...)
{
	const struct rule *rule = rule_find(number);
	char message[MESSAGE_BYTES];
	va_list args;
	int n;

	ASSERT(rule);
	n = snprintf(message, sizeof(message), "rule %d, %s: ", number, rule->text);
	va_start(args, fmt);
	vsnprintf(message + n, sizeof(message) - (size_t)n, fmt, args);
	va_end(args);
	story_fail_as(EXIT_SAFETY, rule->text, message);
}
