/* commands.h - the command tables, which parsing, help and completion read.
 *
 * A family is the commands that begin with one noun.  Its table stands at the end of its
 * cmd_NOUN.c, ends with an empty row, and is listed in commands.c.  The noun alone runs the first
 * row. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/cli/client/visibility.h"

extern const struct cmd *const command_families[]; /* ends with NULL */
extern const struct flag global_flags[];
extern const int n_global_flags;

/* The first command behind `after` (NULL: the first of all) whose path begins with the words of
 * `prefix`; NULL if there is none. */
const struct cmd *command_next(const struct cmd *after, const char *prefix);
#define COMMANDS_FOR(c, prefix)                                                                \
	for (const struct cmd *c = command_next(NULL, prefix); c; (c) = command_next(c, prefix))
/* The command with exactly this path, or NULL. */
const struct cmd *command_find(const char *path);
/* Resolves an alias: "ls" is "list", "t" is "topics".  Any other word is returned as it is. */
const char *command_word(const char *word);
/* Appends the word, or the word that it is an alias of, to the path if a command begins so.
 * *exact is the command with the new path, or NULL if the path is only a prefix. */
must_check bool command_extend(char *path, size_t cap, const char *word, const struct cmd **exact);
must_check bool command_is_hidden(const struct cmd *);
/* Reads cli->args as the path of a command, or a prefix of one.  Returns an exit code. */
#define COMMAND_PATH_BYTES 128
must_check int command_path_of_args(struct cli *, char *path, size_t cap);
/* An example of the flag's value: "30" for SECONDS.  Every kind of value in the tables has one. */
const char *flag_example(const struct flag *);
/* Writes "--name VALUE". */
void flag_text(const struct flag *, char *out, size_t cap);
/* Finds a flag of the command (which may be NULL) or a global one, by name or letter. */
const struct flag *command_flag(const struct cmd *, struct str name);
/* Calls `each` for every alias of a word: ("ls", "list"). */
void command_each_alias(void (*each)(const char *alias, const char *word));

/* Flags and JSON shapes that several families share. */
#define FLAG_YES { "yes", 'y', NULL, "do not ask for confirmation" }
#define FLAG_DRY_RUN { "dry-run", 0, NULL, "show the result, but change nothing" }
#define FLAG_PURGE { "purge", 0, NULL, "purge from the trash, with earlier trims; irreversible" }
#define FLAG_LOCK_OUT { "force", 0, NULL, "proceed even if no administrator would be left" }
#define FLAGS_LOCAL                                                                                \
	{ "dir", 0, "DIR", "the local cluster's directory (default: under ~/.local/state/weir)" }, \
		{ "name", 0, "NAME",                                                               \
		  "the local cluster's name (default: WEIR_LOCAL_DIR, or the last one started)" }
#define FLAGS_REASSIGN                                                                             \
	{ "throttle", 0, "RATE", "limit the replication rate, for example 50MB/s" },               \
		{ "dry-run", 0, NULL, "only show the replicas that would move" },                  \
		{ "wait", 0, "TIME", "how long to wait for completion (default: 1h)" },            \
		{ "no-wait", 0, NULL, "submit the change and return at once" }
#define FLAGS_RESTORE                                                                              \
	{ "as", 0, "NAME", "the name of the restored topic" },                                     \
		{ "accept-loss", 0, NULL, "restore even if records or partitions are missing" },   \
		FLAG_DRY_RUN
#define JSON_RESTORED "RestoreList[partition:str start:int end:int brokers:[int] result:str]"
#define JSON_PARTITIONS                                                                            \
	"[topic:str partition:int leader:int leader_epoch:int replicas:[int] isr:[int] "           \
	"out_of_sync:[int] elr:[int] partition_epoch:int preferred:bool min_insync_replicas:int?]"
#define JSON_COMPARISONS                                                                           \
	"ComparisonList[partition:str replicas:int from:int to:int hw:int batches:int "            \
	"bytes:int verdict:str]"
#define JSON_REASSIGNMENTS                                                                         \
	"ReassignmentList[partition:str old:[int] new:[int] result:str error:str?]"

/* Commands that are implemented outside the file of their family's table. */
int cmd_cluster_check(struct cli *);
int cmd_cluster_can_restart(struct cli *);
int cmd_cluster_restart(struct cli *);
int cmd_node_list(struct cli *);
int cmd_cluster_info(struct cli *);
int cmd_cluster_id(struct cli *);
int cmd_cluster_top(struct cli *);
int cmd_cluster_describe_errors(struct cli *);
int cmd_cluster_features(struct cli *);
int cmd_cluster_features_upgrade(struct cli *);
int cmd_cluster_features_downgrade(struct cli *);
int cmd_brokers_list(struct cli *);
int cmd_brokers_drain(struct cli *);
int cmd_brokers_undrain(struct cli *);
int cmd_brokers_fence(struct cli *);
int cmd_brokers_unfence(struct cli *);
int cmd_topics_create(struct cli *);
int cmd_topics_delete(struct cli *);
int cmd_topics_undelete(struct cli *);
int cmd_topics_alter(struct cli *);
int cmd_topics_clone(struct cli *);
int cmd_topics_produce(struct cli *);
int cmd_topics_consume(struct cli *);
int cmd_topics_redrive(struct cli *);
int cmd_topics_trim(struct cli *);
int cmd_topics_compact(struct cli *);
int cmd_topics_compaction(struct cli *);
int cmd_topics_find(struct cli *);
int cmd_partitions_epochs(struct cli *);
int cmd_partitions_offsets(struct cli *);
int cmd_partitions_verify(struct cli *);
int cmd_partitions_resolve(struct cli *);
int cmd_leaders_elect(struct cli *);
int cmd_leaders_balance(struct cli *);
int cmd_leaders_move(struct cli *);
struct group_look;
void cmd_groups_print_share(struct cli *, const struct group_look *);
int cmd_groups_lag(struct cli *);
int cmd_groups_reset_offsets(struct cli *);
int cmd_groups_delete_offsets(struct cli *);
int cmd_groups_remove_member(struct cli *);
int cmd_groups_export(struct cli *);
int cmd_groups_import(struct cli *);
int cmd_groups_plan(struct cli *);
int cmd_isr_list(struct cli *);
int cmd_isr_history(struct cli *);
int cmd_isr_watch(struct cli *);
int cmd_configs_list(struct cli *);
int cmd_configs_describe(struct cli *);
int cmd_quorum_recover(struct cli *);
int cmd_metadata_snapshot_list(struct cli *);
int cmd_metadata_snapshot_save(struct cli *);
int cmd_metadata_ls(struct cli *);
int cmd_metadata_cat(struct cli *);
int cmd_metadata_diff(struct cli *);
int cmd_log_verify(struct cli *);
int cmd_log_segments(struct cli *);
int cmd_log_index(struct cli *);
int cmd_log_compare(struct cli *);
int cmd_storage_adopt(struct cli *);
int cmd_backup_create(struct cli *);
int cmd_backup_prune(struct cli *);
int cmd_backup_verify(struct cli *);
int cmd_backup_restore(struct cli *);
int cmd_tier_verify(struct cli *);
int cmd_tier_restore(struct cli *);
int cmd_profile_create(struct cli *);
int cmd_local_up(struct cli *);
int cmd_local_restart(struct cli *);
int cmd_local_logs(struct cli *);
int cmd_cheat(struct cli *);
int cmd_completion(struct cli *);
int cmd_man(struct cli *);
int cmd_reference(struct cli *);
int cmd_complete(struct cli *);
