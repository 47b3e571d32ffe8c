/* backup_restore.h - the part of cmd_backup_restore.c that `weir tier restore` shares. */
#pragma once
#include "controller/cli/backup/backup_append.h"
#include "controller/cli/backup/backup_offsets.h"
#include "controller/cli/backup/backup_settings.h"

enum target_state { TARGET_ABSENT, TARGET_RUNNING, TARGET_DONE };
struct restore_target {
	Weir__BackupTopic *source;
	const char *name;
	const char *origin; /* the mark without its state and --until */
	enum target_state state;
	int32_t factor;
	struct append_task *tasks; /* by partition */
	struct config_list held;   /* further configs that it has only while it is filled */
	const char *note;          /* the configs that differ from the backup's; or NULL */
};
struct restore_run {
	struct cli *cli;
	struct backup_dir dir;
	struct backup_cluster cluster;
	Weir__BackupManifest *manifest;
	int64_t until_ms, factor;
	const char *age; /* --until, if it is relative to now; else NULL */
	struct restore_target *targets;
	size_t n_targets;
	struct skipped_groups skipped_groups;
};

void restore_add_note(struct restore_run *, struct restore_target *, struct str);
bool backup_restore_can_tier(const struct image *);
/* These return an exit code. */
int backup_restore_refuse_name(struct cli *, const char *existing_topic);
/* Creates, fills and opens targets whose tasks are planned.  It needs no directory or manifest. */
must_check int backup_restore_topics(struct restore_run *);
