/* backup_settings.h - configs, ACLs and quotas, into a backup and out of it.  Functions that return
 * int return an exit code. */
#pragma once
#include "controller/cli/backup/backup_cluster.h"
#include "controller/cli/backup/backup_manifest.h"

struct config_list { /* grows with BACKUP_PUSH */
	Weir__Config **v;
	size_t n;
};
const char *backup_config_value(Weir__Config *const *, size_t n, const char *name); /* or NULL */
void backup_config_set(struct arena *, struct config_list *, struct str name, struct str value);

/* The settings that decide which records stay, as the brokers give them to a topic without its own:
 * a new cluster may have other defaults.  `topic` is any existing one. */
must_check int backup_read_defaults(struct backup_cluster *, const char *topic,
				    struct config_list *);
/* Puts the view's ACLs, quotas and group configs into the manifest. */
void backup_settings_save(struct backup_cluster *, Weir__BackupManifest *);

/* Adds the quotas and group configs that the cluster lacks. */
must_check int backup_settings_restore(struct backup_cluster *, const Weir__BackupManifest *);
must_check int backup_acls_restore(struct backup_cluster *, const Weir__BackupManifest *);
/* Sets the configs of topics or groups; a NULL value deletes one. */
struct config_change {
	int32_t type;
	const char *name;
	struct config_list configs;
};
must_check int backup_alter_configs(struct cli *, const struct config_change *, size_t n);
