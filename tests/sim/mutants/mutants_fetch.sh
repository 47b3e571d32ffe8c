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
