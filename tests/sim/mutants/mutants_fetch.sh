# shellcheck shell=sh
# mutants_fetch.sh: known bugs of Fetch responses; mutants_list.sh reads this file.
mutant responses_are_cut_at_any_byte broker/shard/serve/read_limit.c \
	's/struct plog_read data = read_granted\(c, op, p\);/struct plog_read data = op->granted ? op->data : read_granted(c, op, p); if (op->granted) { file_get(data.file); data.n = op->granted; }/'
mutant every_shard_has_all_of_max_bytes broker/api/data/fetch.c 's/if \(fits\)/if (fits || true)/'
by e2e/fetch_limits.py:same_responses
mutant aborted_list_of_unsent_records broker/shard/serve/read_limit.c 's/op->n_aborted = n_kept;//'
by e2e/fetch_limits.py:min_bytes
mutant min_bytes_forgets_a_waiting_shard broker/api/data/fetch.c \
	's/bytes \+= c->bytes_home;/bytes += c->trip == READ_HOME ? c->bytes_home : 0;/'
by e2e/fetch_limits.py:follower
mutant a_follower_fetches_in_a_fixed_order broker/shard/replication/follow.c \
	's/if \(one->records\.n > 0\)/if (false)/'
by e2e/fetch_limits.py:same_responses
mutant a_session_stays_behind_its_connection broker/client/client_move.c \
	's/\tc->home->table->leave\(c\);\n//'
by scene/damage_in_evicted_records_is_repaired_before_they_are_read
mutant evicted_records_stay_trusted broker/log/read_check.c \
	's/c->trusted_from = i64_max\(.*/(void)c;/'
by scene/a_leader_with_a_damaged_uncommitted_record_is_replaced
mutant uncommitted_damage_waits_for_a_repair broker/shard/tasks/scrubbing.c \
	's/offset >= p->replica.high_watermark/false/'
by scene/damage_in_cached_records_is_found_once_they_are_old
mutant cached_records_are_trusted_for_ever broker/shard/tasks/scrubbing.c \
	's/plog_distrust_all\(p->log\);//'
