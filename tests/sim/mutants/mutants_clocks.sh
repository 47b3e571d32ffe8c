# shellcheck shell=sh
# mutants_clocks.sh: wrong clocks, and files that differ; mutants_list.sh reads this file.
by scene/a_leader_a_year_ahead_deletes_nothing
mutant a_broker_trusts_its_own_clock broker/link/link.c \
	's/agreement_take_time\(l->broker, a->time\)/agreement_take_time(l->broker, NULL)/'
by scene/two_wrong_nodes_wait_for_the_others
mutant silent_nodes_confirm_a_clock common/meta/health/clocks.c \
	's/n_close > n_nodes \/ 2/n_close > n \/ 2/'
by scene/a_coordinator_behind_keeps_offsets
mutant a_wrong_clock_writes_timestamps common/env/env.c \
	's/\? own_ms : cluster_ms;/? own_ms : i64_min(own_ms, cluster_ms);/'
by scene/a_shorter_retention_waits_for_the_last_file
mutant the_strictest_file_decides common/meta/config/retention_conf.c \
	's/-1 : i64_max\(a, b\);/i64_max(a, b) : i64_min(a, b);/'
by scene/a_wrong_clock_still_ends_a_dead_transaction
mutant a_wrong_clock_times_out_no_transaction broker/coord/txn/txns.c \
	's/: at_least_ms;/: started_ms;/'
by scene/a_wrong_clock_pauses_compaction
mutant a_wrong_clock_compacts broker/shard/tasks/compacting.c \
	's/ && discard_is_allowed\(p, DISCARD_EXPIRED\);/;/'
