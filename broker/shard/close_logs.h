/* close_logs.h - closes the logs of all shards when the broker stops cleanly. */
#pragma once

struct broker;

/* The loops have ended and the shards are stopped.  Blocks until all is on the disks. */
void broker_close_logs(struct broker *);
