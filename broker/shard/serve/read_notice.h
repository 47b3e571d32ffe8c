/* read_notice.h - tells the shards of fetch sessions which partitions have changed.
 *
 * A read subscribes the requesting shard to the partition's next change.  The changes of one turn
 * reach each shard in one message.  A subscription is one bit and names no session, so nothing has
 * to be cancelled when a session ends or moves. */
#pragma once
#include "broker/config/broker_conf.h"
#include "common/env/nudge.h"

#define NOTICE_PARTITIONS_MAX 32

struct partition;
struct shard;

enum reader_kind { READER_CONSUMER, READER_FOLLOWER, READER_KINDS };

struct read_notice {
	struct mail mail;
	struct buf *memory; /* that it lies in */
	struct shard *to;
	int32_t n;
	uint64_t keys[NOTICE_PARTITIONS_MAX]; /* partition_key */
	bool is_for_followers[NOTICE_PARTITIONS_MAX];
};
struct read_notices { /* of a shard */
	struct read_notice *unsent[BROKER_SHARDS_MAX];
	struct nudge send;
	void (*receive)(const struct read_notice *); /* broker/api's */
};

void read_notice_init(struct shard *);
void read_notice_subscribe(struct partition *, enum reader_kind, const struct shard *reader);
void read_notice_publish(struct partition *, enum reader_kind); /* ends the subscriptions */
