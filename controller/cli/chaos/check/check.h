/* check.h - finds the anomalies in a history, and measures its outages.
 *
 * The checker does no I/O.  Its time and memory are linear in the number of events. */
#pragma once
#include "controller/cli/chaos/check/health_sample.h"

#define CHECK_ALARM_US 30000000     /* after the recovery; an alarm this long is an anomaly */
#define CHECK_SAMPLE_GAP_US 5000000 /* nothing is known about the time between rarer samples */

enum anomaly_type {
	ANOMALY_LOST,
	ANOMALY_UNSEEN,
	ANOMALY_DUPLICATED,
	ANOMALY_REORDERED,
	ANOMALY_INCONSISTENT_OFFSET,
	ANOMALY_SKIPPING_READ,
	ANOMALY_NONMONOTONIC_READ,
	ANOMALY_ABORTED_READ,
	ANOMALY_UNCOMMITTED_READ,
	ANOMALY_TORN_TXN,
	ANOMALY_CYCLE,
	ANOMALY_PROCESSED_TWICE,
	ANOMALY_CORRUPT,
	ANOMALY_NEVER_SENT,
	ANOMALY_REGRESSED_OFFSET,
	ANOMALY_WRONG_OFFSET,
	ANOMALY_RESURRECTED,
	ANOMALY_REPLICAS_DIFFER,
	ANOMALY_PROBLEM,
	N_LOG_ANOMALY_TYPES, /* those of queues follow */
	ANOMALY_UNFINISHED = N_LOG_ANOMALY_TYPES,
	ANOMALY_HELD_TWICE,
	ANOMALY_DELIVERED_AFTER_ACCEPT,
	ANOMALY_OVER_DELIVERED,
	ANOMALY_MISSING_DEAD_LETTER,
	N_DATA_ANOMALY_TYPES, /* those of health follow */
	ANOMALY_MISSED_OUTAGE = N_DATA_ANOMALY_TYPES,
	ANOMALY_LASTING_ALARM,
	N_ANOMALY_TYPES
};

#define ANOMALY_EXAMPLES_MAX 5
struct anomaly {
	enum anomaly_type type;
	const char *name, *meaning;
	int64_t count;
	bool is_allowed;                            /* by the settings of the run or of a client */
	const char *examples[ANOMALY_EXAMPLES_MAX]; /* the first ones, not escaped */
};

struct checked_fault {
	struct str type, target;
	int64_t at_us, end_us; /* end_us is -1 if the fault was not undone */
	/* Until the next fault: the longest time in which sends waited and their partition
	 * acknowledged none, or in which a transaction waited for its end. */
	int64_t outage_us;
	bool is_unnoticed; /* it changed nothing in the cluster, and no outage lasted a second */
};

struct fault_summary {
	struct str type;
	struct str reason; /* the first one, if the faults were skipped; else null */
	int64_t count, n_unnoticed, outage_us;
};

/* An outage of a second or more before any injected fault. */
struct other_outage {
	int64_t at_us, end_us;
};

/* The sends that ended in one interval of the run.  Percentiles are up to 1/8 too high. */
#define TIMELINE_INTERVALS_MAX 240
struct timeline_interval {
	int64_t n_ok, n_errors;
	int64_t p50_us, p99_us, max_us;
};

struct run_info {
	struct str name, text;
};

struct queue_counts {
	int64_t n_delivered, n_redelivered;
	int64_t n_accepted, n_released, n_rejected; /* those that were confirmed */
	int64_t n_dead_letters;
};

struct health_counts {
	int64_t n_samples, n_alarms, n_unanswered;
	const char *why_unanswered;        /* the first reason, not escaped; or NULL */
	int64_t n_alarms_judged;           /* faults after which the alarm ended, or lasted */
	bool is_compared[SUBJECT_CLUSTER]; /* health said ok, and two clients could contradict it */
};

enum check_status { CHECK_PASSED, CHECK_ALLOWED, CHECK_FAILED, CHECK_INCONCLUSIVE };

struct check_result {
	enum check_status status; /* ALLOWED: records were lost, as the settings permit */
	const char *incomplete;   /* why the history cannot pass, not escaped; or NULL */
	int64_t n_sent, n_acknowledged, n_failed, n_unknown, n_read;
	int64_t n_rolled_back; /* records of aborted transactions; n_failed does not count them */
	int64_t n_committed, n_aborted; /* transactions */
	int64_t n_compared, n_not_compared; /* partitions, for their replicas */
	struct str why_not_compared;        /* the first reason */
	int64_t n_unnoticed;                /* faults */
	const char *checked[N_ANOMALY_TYPES]; /* the anomalies that this history could show */
	size_t n_checked;
	int64_t n_read_from_store; /* by the final read, at least */
	bool has_queue, has_tiering;
	struct queue_counts queue;
	struct health_counts health;
	int64_t counts[N_ANOMALY_TYPES];
	struct anomaly anomalies[2 * N_ANOMALY_TYPES]; /* a type may be there as allowed and not */
	int64_t start_us, end_us;                      /* of the sends and the faults */
	int64_t outage_us, interval_us;
	struct timeline_interval timeline[TIMELINE_INTERVALS_MAX];
	struct checked_fault *faults; /* those that were injected, by time */
	struct fault_summary *injected, *skipped;
	struct other_outage *others;
	struct run_info *infos;
	size_t n_anomalies, n_intervals, n_faults, n_injected, n_skipped, n_others, n_infos;
};

struct checker *checker_new(void);
/* The on_event of a reader whose `user` is the checker.  It refuses an event that contradicts the
 * rules of the format, such as a second send of one value. */
bool checker_add_event(struct history_reader *, const struct history_event *);
/* Call it once.  `is_cut` is the reader's.  The result lasts as long as the checker. */
const struct check_result *checker_finish(struct checker *, bool is_cut);
void checker_free(struct checker *);
