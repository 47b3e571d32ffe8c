/* env.h - the seam between Weir's code and the world: clock, timers, files, jobs, peers, mail.
 *
 * Everything above this header runs unchanged in production (common/net: libevent and POSIX) and
 * in the simulator (tests/sim: one thread, a priority queue).  A struct env is one actor: a shard
 * of a broker, or a controller.  All calls are made from the actor's own thread unless said
 * otherwise, and all callbacks arrive on it, never from inside the call that caused them
 * (exception: none).  An actor never blocks but in file calls.
 */
#pragma once
#include "common/base/base.h"
#include "common/base/buf.h"
#include "common/base/heap.h"
#include "common/base/list.h"
#include "common/base/prng.h"

struct env;

/* ---- time ------------------------------------------------------------------------------ */

/* A timer is embedded in its owner; setting a set timer moves it.  fn runs once. */
struct timer {
	struct heap_node node;
	int64_t at_us; /* monotonic; meaningful while set */
	bool set;
	void (*fn)(void *arg);
	void *arg;
};

/* ---- mail between actors of one process --------------------------------------------------- */

/* Intrusive message; the sender fills fn and gives the message away.  fn runs on the receiver's
 * thread and decides what becomes of the memory.  Mail from one sender to one receiver arrives
 * in the order sent.  env_post may be called on any thread.  Mail an actor posts to itself runs at
 * the end of the turn, after everything that had arrived when the turn began and before the turn's
 * output leaves: the place for work that is done once for many events. */
struct mail {
	struct mail *next;
	void (*fn)(struct mail *);
};

/* ---- jobs: work that may block ------------------------------------------------------------- */

/* A process numbers its disks from 1.  Each has its own threads (common/net/iopool.h). */
#define DISK_NONE 0
#define DISKS_MAX 16

enum job_priority {
	JOB_URGENT,     /* syncs, and other work that writes wait for */
	JOB_READ,       /* reads of cold data for a request */
	JOB_BACKGROUND, /* no request waits for it; its threads have a low CPU priority */
	JOB_PROBE,      /* measures the disk, so it waits for no other job */
	JOB_DECODE,     /* may wait for a schema registry; one thread, with a low CPU priority */
	JOB_UPLOAD,     /* waits for the object store, with a low CPU priority */
	JOB_DOWNLOAD,   /* the same, for readers; its submitters bound the bytes */
};
#define JOB_PRIORITIES 7

/* One event can cause a job for each of thousands of partitions.  The lanes of a priority get equal
 * shares of its threads, so that such a flood holds up no other kind of work. */
enum job_lane {
	LANE_PROMPT, /* an append or a flush waits for the job, or there are few of its kind */
	LANE_LOAN,   /* it has borrowed a log, whose appends and reads wait meanwhile */
	LANE_OPEN,   /* it creates or opens a log */
	LANE_BULK,   /* the log is served meanwhile */
};
#define JOB_LANES 4

/* work() runs on some thread of the io pool (in the simulator: later) and may make file calls;
 * done() then runs on the submitting actor's thread.  The job is the submitter's memory. */
struct job {
	struct mail mail; /* used by the pool for the way back */
	struct job *next;
	struct env *home;
	int disk; /* that work() uses */
	enum job_priority priority;
	enum job_lane lane;
	int64_t bytes; /* JOB_READ: about how many it reads */
	void (*work)(struct job *);
	void (*done)(struct job *);
};

/* ---- files ----------------------------------------------------------------------------------- */

/* An open file, refcounted (atomic): a fetch in flight pins the segment it sends.  Closed by the
 * last file_put. */
struct file {
	const struct files_ops *ops;
	_Atomic uint32_t refs;
	int fd; /* production only; -1 in the simulator */
	/* Bytes from here on are in memory: ops->read has them, and fd does not.  0: none are. */
	int64_t buffered_from;
};
#define FILE_BUFFERED_MAX (64 << 10)
/* How many bytes at the start of a range are not buffered. */
static inline int64_t file_count_written(const struct file *f, int64_t at, int64_t n)
{
	return f->buffered_from > 0 ? i64_min(n, i64_max(f->buffered_from - at, 0)) : n;
}
struct file_iov {
	const void *at;
	size_t n;
};
enum file_flags {
	FILE_READ = 1,
	FILE_WRITE = 2,
	FILE_CREATE = 4,
	FILE_EXCLUSIVE = 8,
	FILE_TRUNCATE = 16,
	FILE_KEPT = 32,   /* it stays open, so it leaves a reserve (descriptors.h) */
	FILE_SECRET = 64, /* made for this user alone */
};
struct file_name { /* what files->list hands out */
	const char *name;
	bool is_dir;
	int64_t size_bytes;
	bool has_room; /* reserved behind its end, and not given back */
};
struct disk_activity {
	int64_t oldest_ms;      /* the age of the oldest call in progress; 0: there is none */
	int64_t bytes, n_syncs; /* totals: written or loaded; completed */
};

struct file_times {      /* since 1970 */
	int64_t born_ns; /* 0: not kept, so a later file may get the same file_id */
	int64_t modified_ns;
};

/* Every call may block; each reports ERR_IO or ERR_NOSPACE after logging path and errno; those
 * without a struct file also ERR_NOFILES, which is nobody's device failing.  Writes
 * are whole or failed: a short write is retried inside, and after a failure the caller must
 * treat the bytes past its last known end as unknown. */
struct files_ops {
	/* FILE_CREATE makes a file in a directory that is there, never the directory: ERR_IO. */
	enum err (*open)(struct env *, const char *path, unsigned flags, struct file **out);
	void (*close)(struct file *); /* by the last file_put only */
	enum err (*writev)(struct file *, const struct file_iov *, int n, int64_t at);
	/* *got < n means the end of the file. */
	enum err (*read)(struct file *, void *to, size_t n, int64_t at, size_t *got);
	/* The same, but ERR_PENDING instead of a wait for the device.  Call it through
	 * file_read_cached; NULL: reads never wait. */
	enum err (*read_cached)(struct file *, void *to, size_t n, int64_t at, size_t *got);
	enum err (*size)(struct file *, int64_t *bytes);
	enum err (*truncate)(struct file *, int64_t bytes);
	/* Room on the device for n bytes from `at` on, which do not count as the file's; truncate
	 * gives back what is left of it.  ERR_NOSPACE is not logged; a file system that has no such
	 * thing answers ERR_OK. */
	enum err (*reserve)(struct file *, int64_t at, int64_t n);
	/* Do writes to written or reserved blocks work on a full disk?  Not with copy-on-write. */
	bool (*writes_in_place)(struct file *);
	/* The range sets out for the device, and only sync tells what came of it.  May be NULL. */
	void (*write_back)(struct file *, int64_t at, int64_t n);
	enum err (*sync)(struct file *); /* fdatasync; never retried after a failure */
	/* Syncs the whole file system that has this directory.  It need not report the failed write
	 * of a file: check_written does, once, as sync would.  Both may be NULL. */
	enum err (*sync_all)(struct env *, const char *path);
	enum err (*check_written)(struct file *);
	/* Drops the clean pages of the range from the page cache; from a job.  May be NULL. */
	void (*evict)(struct file *, int64_t at, int64_t n);
	enum err (*lock)(struct file *); /* ERR_LOCKED when another process holds it */
	enum err (*sync_dir)(struct env *, const char *path);
	enum err (*rename)(struct env *, const char *from, const char *to);
	/* A second name for a file.  NULL: there are no hard links. */
	enum err (*link)(struct env *, const char *from, const char *to);
	enum err (*unlink)(struct env *, const char *path); /* ERR_NOT_FOUND is not logged */
	enum err (*mkdir)(struct env *, const char *path); /* existing is fine; ERR_IO: no parent */
	enum err (*rmdir)(struct env *, const char *path); /* with everything below it */
	/* After an error what was handed out is not all there is: it counts for nothing. */
	enum err (*list)(struct env *, const char *path,
			 void (*each)(void *arg, const struct file_name *), void *arg);
	enum err (*space)(struct env *, const char *path, int64_t *free_bytes,
			  int64_t *total_bytes);
	/* *total is 0, or this is NULL, if the file system has no fixed number of them. */
	enum err (*inodes)(struct env *, const char *path, int64_t *n_free, int64_t *total);
	/* Loads the range into the page cache; from a job. */
	void (*warm)(struct file *, int64_t at, int64_t n);
	/* Is all of the range in the page cache?  It neither waits nor loads a page.  NULL: yes. */
	bool (*is_warm)(struct file *, int64_t at, int64_t n);
	/* Which run of the kernel this is: what was written is there until the next, synced or not.
	 * Zero, or NULL: unknown. */
	void (*boot_id)(struct env *, struct uuid *);
	/* Which file it is and since when: a copy of it is another one.  NULL, or zero: unknown. */
	void (*file_id)(struct env *, const char *path, struct uuid *);
	/* Both 0, or this is NULL: unknown. */
	struct file_times (*file_times)(struct env *, const char *path);
	/* May every user of the machine read it?  For files with a secret.  NULL: no. */
	bool (*is_open_to_all)(struct env *, const char *path);
	/* Overwrites the file's first byte and syncs it.  Logs nothing, and a full disk is no
	 * error.  This and the next are for a broker's watchdog, and NULL elsewhere. */
	enum err (*probe)(struct file *);
	/* Never blocks.  A call counts as begun at the now_ms of the last observation before it. */
	void (*observe)(struct env *, int disk, int64_t now_ms, struct disk_activity *);
};
struct file *file_get(struct file *);
void file_put(struct file *); /* any thread; NULL is fine */
static inline enum err file_read_cached(struct file *f, void *to, size_t n, int64_t at, size_t *got)
{
	return (f->ops->read_cached ? f->ops->read_cached : f->ops->read)(f, to, n, at, got);
}
/* Opens a new or empty file for reading and writing, with additional `flags`.  ERR_IO: the file
 * has contents, which are kept. */
must_check enum err file_begin(struct env *, const char *path, unsigned flags, struct file **out);
/* Does the path name what had this id (files->file_id) a while ago?  Not once it was removed, moved
 * or unmounted, whatever is there now.  Where ids are unknown: yes. */
bool file_is_still(struct env *, const char *path, struct uuid was);
struct uuid file_id(struct env *, const char *path); /* zero: unknown */
/* A directory and its parents, as configured: at a start only.  A running process makes what lies
 * in its directories, never these: their disk may have been taken away. */
must_check enum err files_make_home(struct env *, const char *path);

/* ---- peers: ordered streams of length-prefixed frames --------------------------------------- */

/* Both protocols that Weir speaks (Kafka's and its own protobuf) frame a message as a big-endian
 * int32 size and that many bytes, so the seam deals in frames.  A conn belongs to one actor. */
struct conn;

/* After down has returned the conn is gone: drop every pointer to it.  Inside these callbacks all
 * operations on the conn are allowed, close among them. */
struct conn_events {
	/* A dialled conn is established, or TLS of an accepted one; never for others. */
	void (*up)(void *arg, struct conn *);
	/* One frame without its size; moves the reference. */
	void (*frame)(void *arg, struct conn *, struct buf *);
	/* Last event: closed by the peer, failed, or over frame_max. */
	void (*down)(void *arg, struct conn *, enum err why);
	/* Output ran empty after a conn_send; may be NULL. */
	void (*drained)(void *arg, struct conn *);
	/* A large frame is about to get its memory.  To refuse, pause the conn and return false;
	 * the event comes again when it is resumed.  May be NULL.  Not in the simulator. */
	bool (*admit)(void *arg, struct conn *, uint32_t frame_bytes);
};

/* A piece of output: a reference to memory or to a part of a file, moved to the conn. */
struct span {
	struct buf *buf; /* exactly one of buf and file is set */
	struct file *file;
	int64_t at; /* offset into it */
	int64_t n;
	bool may_be_cold; /* the file's range has waited since it was found in the page cache */
};

#define CONN_FRAME_MAX (100u << 20)

struct listener;
struct tls_ops;
struct tls_context;
struct sasl_peer;
struct peer_addr {
	char host[256]; /* name or address */
	int32_t port;
};

struct peers_ops {
	/* accept(arg, env, conn) runs on whichever of the process's actors got the connection and
	 * must call bind (or close) before it returns.  port 0 chooses one; *port says which.
	 * Unlisten on the actor that listened; an accept already on its way to another actor may
	 * still arrive.  ERR_REFUSED: in use, ERR_NOT_FOUND: no address of this machine,
	 * ERR_DENIED: not for this user; listen_text says so. */
	enum err (*listen)(struct env *, const struct peer_addr *,
			   void (*accept)(void *arg, struct env *, struct conn *), void *arg,
			   struct listener **out, int32_t *port);
	void (*unlisten)(struct listener *);
	/* No clients come here: it may have some of the last descriptors, which are kept from
	 * clients.  On the actor that listened, right after listen; NULL: there is no limit. */
	void (*listen_for_peers)(struct listener *);
	/* On any actor.  True: ends the connections of the listeners that have this arg, even if
	 * their actors are blocked, and new ones until a call with false.  Repeat it while the
	 * listening actor may be blocked. */
	void (*reject_all)(struct env *, const void *arg, bool);
	/* The process's open descriptors, and the number at which it rejects clients.  Both are
	 * NULL if there is no limit. */
	int64_t (*count_descriptors)(void);
	int64_t (*get_descriptor_limit)(void);
	/* Never fails at once: a refusal arrives as down (ERR_REFUSED, ERR_TIMEOUT, ERR_NOT_FOUND
	 * for a name that has no address).  Frames sent before up are kept until then. */
	struct conn *(*dial)(struct env *, const struct peer_addr *, const struct conn_events *,
			     void *arg);
	/* Who hears of the conn from now on, and its largest frame (a dialled conn:
	 * CONN_FRAME_MAX). */
	void (*bind)(struct conn *, const struct conn_events *, void *arg, uint32_t frame_max);
	/* The same without frames, for other protocols: a frame event brings what has arrived, and
	 * what is sent leaves as it is.  Before anything was received or sent.  NULL: there are
	 * only frames. */
	void (*bind_bytes)(struct conn *, const struct conn_events *, void *arg);
	/* One frame made of n spans, moved; the seam puts its size in front.  Leaves at the end of
	 * the turn together with whatever else was sent in it. */
	void (*send)(struct conn *, const struct span *, int n);
	/* Writes as much output as the socket takes now, without an event.  May be NULL. */
	void (*flush)(struct conn *);
	void (*pause)(struct conn *, bool); /* true: no frame event until false */
	/* Move a conn to another actor of this process, unread frames and unsent output included:
	 * moved(arg, conn) then runs there; until then nobody may touch the conn. */
	void (*move)(struct conn *, struct env *to, void (*moved)(void *arg, struct conn *));
	/* Give it away: close when the output has left; no event follows. */
	void (*finish)(struct conn *);
	void (*close)(struct conn *);            /* now; no event follows */
	int64_t (*pending)(const struct conn *); /* output bytes not yet handed to the kernel */
	void (*name)(const struct conn *, char *out, size_t cap); /* "127.0.0.1:40312", for logs */
	/* The address the peer dialled. */
	void (*local_addr)(const struct conn *, struct peer_addr *);
	/* When something last arrived, be it a part of a frame; 0: nothing so far.  By the clock of
	 * env_mono_us. */
	int64_t (*heard_us)(const struct conn *);
	const struct tls_ops *tls; /* common/env/tls.h; NULL: everything is in the clear */
};

/* ---- the actor ------------------------------------------------------------------------------- */

struct env_ops {
	int64_t (*mono_us)(struct env *);
	int64_t (*wall_ms)(struct env *);
	void (*timer_set)(struct env *, struct timer *, int64_t at_us);
	void (*timer_clear)(struct env *, struct timer *);
	void (*post)(struct env *to, struct mail *);
	void (*submit)(struct env *, struct job *);
	void (*stop)(struct env *); /* leave the actor's loop after this turn */
	void (*work_all)(struct env *, struct job *first); /* env_work_all; NULL: one by one */
	void (*give_way)(void);                            /* env_give_way; may be NULL */
	void (*sleep_until)(int64_t at_us);                /* env_sleep_until; may be NULL */
};

struct env {
	const struct env_ops *ops;
	const struct files_ops *files;
	const struct peers_ops *peers;
	struct bufpool *bufs; /* this actor's */
	struct prng prng;     /* the only source of randomness */
	int id;               /* number of the actor in its process, from 0 */
	/* How it dials them; NULL: in the clear. */
	struct tls_context *to_brokers, *to_controllers;
	const struct sasl_peer *as_peer; /* as whom it logs in at other brokers; NULL: as nobody */
	/* The cluster's time minus the monotonic clock, and how far the machine's wall clock may be
	 * from it; tolerance 0: the cluster's time is not known. */
	_Atomic int64_t cluster_offset_ms, clock_tolerance_ms;
};

static inline int64_t env_mono_us(struct env *e)
{
	return e->ops->mono_us(e);
}
static inline int64_t env_mono_ms(struct env *e)
{
	return e->ops->mono_us(e) / 1000;
}
/* The machine's wall clock, right or wrong: for comparing it with other nodes. */
static inline int64_t env_machine_wall_ms(struct env *e)
{
	return e->ops->wall_ms(e);
}
/* The time of day: the machine's, or the cluster's while the machine's is far from it.  So a wrong
 * clock writes no timestamp by which another node would expire data too early. */
int64_t env_wall_ms(struct env *);
void env_set_cluster_time(struct env *, int64_t offset_ms, int64_t tolerance_ms); /* any thread */
static inline void env_post(struct env *to, struct mail *m)
{
	to->ops->post(to, m);
}
static inline void env_submit(struct env *e, struct job *j)
{
	e->ops->submit(e, j);
}
const char *listen_text(enum err); /* why peers->listen failed, for people */
/* At the end of a process, when the loops have: work() of all jobs (a list by `next`), many at
 * once; returns when all are over, and calls no done(). */
void env_work_all(struct env *, struct job *first);
/* In a job: whoever waits for this core goes first.  With a low priority alone the job would keep
 * it until the kernel's next tick. */
void env_give_way(struct env *);
/* In a job only, by the clock of env_mono_us.  It may return early, as it does in the simulator. */
void env_sleep_until(struct env *, int64_t at_us);
void timer_init(struct timer *, void (*fn)(void *arg), void *arg);
void timer_after_ms(struct env *, struct timer *, int64_t ms);
void timer_clear(struct env *, struct timer *); /* clearing an unset timer is fine */
