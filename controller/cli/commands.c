/* commands.c - the list of command families, and the flags that every command takes. */
#include "controller/cli/commands.h"

/* In the order of help and of the reference. */
#define FAMILIES(X)                                                                                \
	X(cluster_commands)                                                                        \
	X(node_commands)                                                                           \
	X(brokers_commands)                                                                        \
	X(topics_commands)                                                                         \
	X(partitions_commands)                                                                     \
	X(leaders_commands)                                                                        \
	X(users_commands)                                                                          \
	X(clients_commands)                                                                        \
	X(requests_commands)                                                                       \
	X(quotas_commands)                                                                         \
	X(groups_commands)                                                                         \
	X(txn_commands)                                                                            \
	X(isr_commands)                                                                            \
	X(replicas_commands)                                                                       \
	X(balancer_commands)                                                                       \
	X(configs_commands)                                                                        \
	X(acls_commands)                                                                           \
	X(quorum_commands)                                                                         \
	X(metadata_commands)                                                                       \
	X(log_commands)                                                                            \
	X(storage_commands)                                                                        \
	X(backup_commands)                                                                         \
	X(tier_commands)                                                                           \
	X(trash_commands)                                                                          \
	X(mirror_commands)                                                                         \
	X(local_commands)                                                                          \
	X(chaos_commands)                                                                          \
	X(bench_commands)                                                                          \
	X(events_commands)                                                                         \
	X(audit_commands)                                                                          \
	X(debug_commands)                                                                          \
	X(profile_commands)                                                                        \
	X(doctor_commands)                                                                         \
	X(help_commands)

#define DECLARE(rows) extern const struct cmd rows[];
#define LIST(rows) rows,
FAMILIES(DECLARE)
const struct cmd *const command_families[] = { FAMILIES(LIST) NULL };

const struct flag global_flags[] = {
	{ "bootstrap", 'b', "HOST:PORT,...",
	  "bootstrap brokers (default: WEIR_BOOTSTRAP, the profile, localhost:9092)" },
	{ "controller", 0, "HOST:PORT,...",
	  "connect to a controller directly (default: WEIR_CONTROLLER)" },
	{ "command-config", 0, "FILE",
	  "Kafka client properties for TLS and SASL (default: WEIR_COMMAND_CONFIG)" },
	{ "profile", 0, "NAME",
	  "use this profile's address and credentials (default: WEIR_PROFILE, the current one)" },
	{ "saved", 0, "FILE", "read the metadata from a file of weir metadata snapshot save" },
	{ "output", 'o', "FORMAT",
	  "table, wide, json, jsonl, csv, name; kafka for topics list and describe" },
	{ "columns", 0, "NAME,...", "print only these columns, in this order" },
	{ "sort-by", 0, "[-]NAME", "sort by this column; -NAME sorts in descending order" },
	{ "no-headers", 0, NULL, "omit the header line of tables" },
	{ "raw-units", 0, NULL, "print sizes and times in tables as plain numbers" },
	{ "watch", 'w', "=EVERY",
	  "repeat the command (default: every 2s); in a pipe, print only the changes" },
	{ "timeout", 0, "SECONDS", "how long to wait for the cluster (default: 30)" },
	{ "wait", 0, "TIME",
	  "how long to wait for a change to reach every broker (default: --timeout)" },
	{ "no-wait", 0, NULL, "return once a change is committed, before every broker has it" },
	{ "explain", 0, NULL, "print each Kafka request and response, with its size, on stderr" },
	{ "color", 0, "WHEN", "auto, always or never; auto respects NO_COLOR" },
	{ "help", 'h', NULL, "describe the command, with its flags and examples" },
};
const int n_global_flags = ARRAY_LEN(global_flags);
