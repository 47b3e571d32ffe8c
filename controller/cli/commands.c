/* commands.c - the list of command families, and the flags that every command takes. */
#include "controller/cli/commands.h"

/* In the order of help and of the reference. */
#define FAMILIES(X)                                                                                \
	X(cluster_commands)                                                                        \
	X(brokers_commands)                                                                        \
	X(topics_commands)                                                                         \
	X(partitions_commands)                                                                     \
	X(leaders_commands)                                                                        \
	X(users_commands)                                                                          \
	X(quotas_commands)                                                                         \
	X(groups_commands)                                                                         \
	X(txn_commands)                                                                            \
	X(isr_commands)                                                                            \
	X(replicas_commands)                                                                       \
	X(configs_commands)                                                                        \
	X(acls_commands)                                                                           \
	X(quorum_commands)                                                                         \
	X(metadata_commands)                                                                       \
	X(log_commands)                                                                            \
	X(storage_commands)                                                                        \
	X(backup_commands)                                                                         \
	X(trash_commands)                                                                          \
	X(local_commands)                                                                          \
	X(events_commands)                                                                         \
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
	  "brokers to ask (default: WEIR_BOOTSTRAP, the local cluster, localhost:9092)" },
	{ "controller", 0, "HOST:PORT,...",
	  "ask a controller directly (default: WEIR_CONTROLLER)" },
	{ "command-config", 0, "FILE",
	  "how to log in and encrypt: a properties file of Kafka's clients (default: "
	  "WEIR_COMMAND_CONFIG)" },
	{ "saved", 0, "FILE", "look at metadata that weir metadata snapshot save has written" },
	{ "output", 'o', "FORMAT",
	  "table, wide, json, jsonl, csv, name; kafka for topics list and describe" },
	{ "columns", 0, "NAME,...", "only these columns of a list, in this order" },
	{ "sort-by", 0, "[-]NAME", "order of a list's rows; -NAME: the largest first" },
	{ "no-headers", 0, NULL, "tables without their first line" },
	{ "raw-units", 0, NULL, "bytes and times as plain numbers in tables, too" },
	{ "watch", 'w', "=EVERY",
	  "again and again, every 2s; on a terminal redrawn, in a pipe one line per change" },
	{ "timeout", 0, "SECONDS", "how long to wait for the cluster (default: 30)" },
	{ "wait", 0, "TIME",
	  "how long a change may take to reach every broker (default: --timeout)" },
	{ "no-wait", 0, NULL, "answer when a change is decided, before every broker has it" },
	{ "explain", 0, NULL,
	  "on stderr, every request to a broker and its answer, with their sizes" },
	{ "color", 0, "WHEN", "auto, always or never (NO_COLOR is heeded)" },
	{ "help", 'h', NULL, "what a command does, its flags and examples" },
};
const int n_global_flags = ARRAY_LEN(global_flags);
