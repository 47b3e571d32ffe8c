/* letter_origin.h - reads from a dead letter's headers which record it stands for. */
#pragma once
#include "controller/cli/records/topic_record.h"

struct letter_origin {
	struct str topic; /* a valid name */
	int32_t partition;
	int64_t offset;
	bool has_copy;      /* of the record's key, value and headers */
	struct str key;     /* the record's; not one generated for a compacted topic */
	struct str omitted; /* the broker's reason for a missing copy; or null */
};

/* False: the headers that name the topic, partition and offset are missing or invalid. */
must_check bool letter_origin_parse(const struct topic_record *letter, struct letter_origin *);
/* Whether brokers add a header of this name to dead letters. */
bool letter_origin_is_header(struct str name);
