/* cmd_mirror_verify.h - the comparison of `weir mirror verify`, for the source's last check. */
#pragma once
#include "controller/cli/mirror/mirror_state.h"
#include "controller/cli/mirror/stop_report.h"

must_check int verify_read_rate(struct cli *, int64_t *rate); /* --rate; returns an exit code */
/* Adds the check "records", in which any later record of the source counts as a difference. */
void verify_final_records(struct stop_report *, const struct mirror_state *,
			  const struct cli *source, int64_t rate);
