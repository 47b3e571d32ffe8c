/* verdict.h - checks a history file, and presents the result. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/cli/chaos/check/history.h"

/* The shape of -o json, for the rows of the commands that print a verdict. */
#define VERDICT_JSON                                                                               \
	"ChaosVerdict{result:str reason:str? sent:int acknowledged:int failed:int "                \
	"rolled_back:int unknown:int read:int lost:int duplicated:int reordered:int "              \
	"torn_transactions:int "                                                                   \
	"transactions_committed:int transactions_aborted:int replicas_compared:int "               \
	"duration_ms:int longest_outage_ms:num info:<str> "                                        \
	"queue:{delivered:int redelivered:int accepted:int released:int rejected:int "             \
	"dead_letters:int}? "                                                                      \
	"anomalies:[{type:str count:int allowed:bool examples:[str]}] "                            \
	"health:{samples:int alarms:int unanswered:int alarms_judged:int compared:[str]} "         \
	"checked:[str] read_from_store:int "                                                       \
	"faults:[{type:str target:str at_ms:int duration_ms:int? outage_ms:num unnoticed:bool}] "  \
	"fault_types:[{type:str count:int longest_outage_ms:num}] "                                \
	"skipped_faults:[{type:str count:int reason:str}] "                                      \
	"other_outages:[{at_ms:int outage_ms:num}] history:str report:str?}"

/* Prints the verdict in cli->format, and writes the HTML report unless its path is NULL.  Returns
 * CLI_OK if the history passes, CLI_FAILED for an anomaly, and CLI_PARTLY if it is inconclusive. */
must_check int verdict_check_file(struct cli *, const char *history_path, const char *report_path);
/* `weir chaos check HISTORY [--report FILE]`; a run's directory stands for the history in it. */
must_check int verdict_run_check(struct cli *);

enum progress_activity {
	PROGRESS_WRITE,
	PROGRESS_READ,
	PROGRESS_COMMIT,
	PROGRESS_ACCEPT,
	N_PROGRESS_ACTIVITIES
};
#define PROGRESS_TOPICS 16 /* the last one also stands for all higher numbers */

/* The state of a history that is still being written, for the progress line and for recovery. */
struct chaos_progress {
	int64_t position; /* in the file; start with all zero */
	int64_t n_acknowledged, n_failed, n_read;
	int64_t last_acknowledged_us;
	int64_t success_us[PROGRESS_TOPICS][N_PROGRESS_ACTIVITIES]; /* when the latest one began */
	int64_t health_us[HISTORY_UNKNOWN + 1]; /* the same for samples of health, by outcome */
};
void verdict_update_progress(const char *history_path, struct chaos_progress *);
