/* backup_verify.h - the check of weir backup verify, for other commands. */
#pragma once
#include "controller/cli/backup/backup_dir.h"

/* Reads all files of the generation.  True: they are intact. */
bool backup_verify_generation(const struct backup_dir *, const Weir__BackupManifest *);
