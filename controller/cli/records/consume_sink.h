/* consume_sink.h - reads a topic as `weir topics consume` does, but passes the records to a
 * function.  The command's arguments, --from, --until and --count choose them. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/cli/records/topic_record.h"

struct consume_sink {
	/* Its offsets store the progress.  It is not joined, so that a run gets all partitions, and
	 * the run after a crash does not wait for a session timeout. */
	const char *group;
	bool is_dry; /* nothing is committed */
	/* CLI_OK: the record is finished, and may be committed.  Another exit code ends the run. */
	int (*take)(void *arg, const struct topic_record *);
	void *arg;
};

/* Returns an exit code.  The caller ends with stop_signal_finish(*ending_signal). */
must_check int consume_sink_run(struct cli *, const struct consume_sink *, int *ending_signal);
