/* source_cluster.h - a second cluster for one run of `weir`, with its own address and credentials.
 *
 * Functions that return an int print the error and return an exit code. */
#pragma once
#include "cluster/records.pb-c.h"
#include "controller/cli/base/cli.h"

/* For the commands that contact a mirror's source. */
#define SOURCE_CLUSTER_FLAGS                                                                       \
	{ "from", 0, "HOST:PORT", "the source's brokers, if not at the mirror's addresses" },      \
		{ "source-config", 0, "FILE", "Kafka client properties for the source" },          \
	{                                                                                          \
		"source-profile", 0, "NAME", "a profile with the source's address and properties"  \
	}

/* It must not be moved or copied once it is open. */
struct source_cluster {
	struct cli cli; /* for link_call, view_load and cluster.h; it has its own memory */
	struct arena conf_mem;
	const char *bootstrap; /* "host:port,host:port" */
};

/* Loads the properties (NULL: PLAINTEXT) without connecting.  Close it after a failure, too. */
must_check int source_cluster_open(struct cli *, const char *config_path, struct source_cluster *);
must_check int source_cluster_set_bootstrap(struct source_cluster *, const char *bootstrap);
/* Both, by SOURCE_CLUSTER_FLAGS.  `mirror`, which may be NULL, supplies the default address, and
 * tells whether credentials are required. */
must_check int source_cluster_open_by_flags(struct cli *, const Weir__MirrorRecord *mirror,
					    struct source_cluster *);
void source_cluster_close(struct source_cluster *); /* a zeroed one is fine */
/* For MirrorRecord, with the contents of all files inline; valid until the cluster is closed. */
must_check int source_cluster_pack_options(struct source_cluster *, ProtobufCBinaryData *packed,
					   const char **security);
