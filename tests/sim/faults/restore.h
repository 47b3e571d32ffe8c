/* restore.h - a broker whose disk is put back from an earlier copy. */
#pragma once
#include "tests/sim/world/cluster.h"

enum restore_method {
	RESTORE_REPLACE,   /* the directory is emptied and filled from the copy */
	RESTORE_OVERWRITE, /* cp -a over it */
	RESTORE_ROLL_BACK, /* a snapshot of the file system: nothing in it shows the restore */
};

/* Replaces the broker's backup; the broker may be running. */
void restore_take_backup(struct cluster *, int broker);
/* The broker is down, and has a backup. */
void restore_broker(struct cluster *, int broker, enum restore_method);

struct strike;
bool restore_strike(struct strike *); /* FAULT_RESTORE */
