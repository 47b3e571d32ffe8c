/* features.c - the table.  metadata.version is nominal: the records of the metadata log are our
 * own, and every node reads all of them; the level says which of Kafka's releases the cluster
 * equals in what it can do. */
#include "common/meta/features.h"

const struct feature features[] = {
	{ "eligible.leader.replicas.version", 1, 1, 1 }, /* KIP-966 is always in force */
	{ "group.version", 0, 1, 1 },                    /* consumer groups of KIP-848 */
	{ "kraft.version", 1, 1, 1 },                    /* voters have directory ids (KIP-853) */
	/* 3.3-IV3 to 4.4-IV2.  A new cluster gets 4.3-IV0, the highest of release 0.2.0. */
	{ "metadata.version", 7, 33, 30 },
	{ "share.version", 0, 2, 2 },       /* 1: share groups (KIP-932); 2: dead letters, too */
	{ "transaction.version", 0, 2, 2 }, /* 2: each transaction has its own epoch (KIP-890) */
};
const int n_features = (int)ARRAY_LEN(features);

const struct feature *feature_named(struct str name)
{
	for (int i = 0; i < n_features; i++)
		if (str_eq(str_of(features[i].name), name))
			return &features[i];
	return NULL;
}

bool feature_is_unimplemented(struct str name)
{
	return str_eq(name, STR("streams.version"));
}
