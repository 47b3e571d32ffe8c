/* schedule.h - the faults of a run as data: drawn from the seed before the run begins, written to a
 * file and read back, so that a failing run can be replayed, reduced and kept as a test.
 *
 * A file has JSON lines: first {"seed":7,"options":"--brokers 3 ..."}, with every option of the
 * run, then one line per fault, in the order of time:
 *	{"at_us":1203004,"fault":"cut","node":"b1","to":"b2","for_us":700000,"n":0}
 * Machines go by name: c100 is the controller, b1 the first broker, p0 the first producer.  Each
 * kind is drawn from a stream of its own: taking one away leaves the others as they were. */
#pragma once
#include "common/base/base.h"

enum fault_kind {
	FAULT_KILL,  /* kill -9; comes back after for_us */
	FAULT_STOP,  /* a controlled shutdown */
	FAULT_POWER, /* what was not synced may be gone */
	FAULT_PAUSE, /* the process stands still */
	FAULT_SLOW,  /* turns wait up to n us */
	FAULT_CUT,   /* node and `to` (none: everybody) lose each other; n = 1: one way only */
	FAULT_CLOG,  /* what node sends to `to` is late */
	FAULT_RESET, /* the connections between node and `to` are reset */
	FAULT_LOSE,  /* they are gone, and neither end is told */
	FAULT_SIP,   /* node reads a frame of each connection every n us */
	FAULT_DEAF,  /* who dials node gets no answer */
	FAULT_CLOCK, /* the wall clock is n ms off */
	FAULT_FULL,  /* n bytes are left on the disk */
	FAULT_WRITE, /* one write in n fails */
	FAULT_SYNC,  /* one sync in n fails; what it was to sync never gets to the device */
	FAULT_EVICT, /* the page cache lets go of what is clean */
	FAULT_ROT,   /* killed; a sector of a log that was not synced is bad: place by n */
	FAULT_MISDIRECT, /* likewise: a sector of that file has another one's bytes */
	FAULT_READ,  /* one read in n fails */
	FAULT_DRAG,  /* syncs and other jobs take up to n us longer */
	FAULT_HANG,  /* none ends: n 0 on any disk, else on disk (n + 1) / 2, frozen if n is even */
	FAULT_UNREGISTER, /* the operator says that node is gone for good, while it runs */
	FAULT_WIPE,  /* of a controller: it comes back with an empty disk */
	FAULT_VOTER, /* the operator takes a controller's vote, or gives it one */
	FAULT_DIR, /* one log directory of several, by n, cannot be read or written */
	FAULT_DIE,   /* a group's member is killed; comes back after for_us */
	FAULT_STALL, /* it stands still */
	FAULT_LEAVE, /* it says good-bye, and comes back */
	FAULT_FALL,  /* a transactional producer is killed; comes back after for_us */
	FAULT_DOZE,  /* it stands still */
	FAULT_DARK,  /* all brokers lose their power at once */
	FAULT_RESTORE, /* a broker is backed up, or restored from its backup: how, by n */
	FAULT_WRONG_CLOCK, /* one node's wall clock is n ms off, up to years */
	FAULT_SPACE, /* full disks: n % 4 says how full, the bits of n / 4 on which brokers */
	FAULT_ROLLBACK, /* controllers are copied, and restored after for_us: see rollback.h */
	FAULT_SHARE_KILL,  /* a share consumer is killed; comes back after for_us */
	FAULT_SHARE_STALL, /* it is paused */
	FAULT_SHARE_LEAVE, /* it closes its sessions and leaves its group */
	FAULT_SHARE_RESET, /* all members of its group leave, and the group is reset: how, by n */
	FAULT_UNPLUG, /* a broker runs without a log directory for for_us: see unplug.h */
	FAULT_LOOKUP,  /* node's name lookups take n us */
	FAULT_DISTANT, /* round trips between node and all others take n us longer */
	FAULT_STORE_FAIL,  /* calls fail: n & 1 of all brokers, else node's; n & 2 all, else some */
	FAULT_STORE_SLOW,  /* node's jobs wait up to n us before and after they use the store */
	FAULT_STORE_CRASH, /* a broker is killed after one of the next writes to the store, by n */
	FAULT_TIER_CONFIG, /* tiering is switched on, stopped or switched off, by n */
	FAULT_KINDS
};

#define MACHINE_NAME_MAX 16
struct fault {
	int64_t at_us; /* from the beginning of the faults on */
	enum fault_kind kind;
	char node[MACHINE_NAME_MAX], to[MACHINE_NAME_MAX];
	int64_t for_us, n;
};
struct schedule {
	struct fault *v;
	int n, cap;
};
struct swarm;

void schedule_draw(struct schedule *, const struct swarm *);
void schedule_add(struct schedule *, const struct fault *);
void schedule_free(struct schedule *);
/* False: the file cannot be written, or `why` says what is wrong in it. */
bool schedule_write(const struct schedule *, const struct swarm *, const char *path);
bool schedule_read(struct schedule *, struct swarm *, const char *path, char *why, size_t cap);
const char *fault_name(enum fault_kind);
/* As a JSON object, without a newline. */
void fault_print(const struct fault *, char *out, size_t cap);
