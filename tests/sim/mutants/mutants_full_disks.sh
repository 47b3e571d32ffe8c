# shellcheck shell=sh disable=SC2016
# mutants_full_disks.sh: known bugs of full disks; mutants_list.sh reads this file.  $1 is perl's.
by scene/a_group_commits_in_the_reserve
mutant full_followers_store_no_offsets broker/shard/dirs/space.c \
	's/(is_internal\(p\)\)\n\t\treturn) true;/$1 false;/'
by scene/transactions_end_in_the_reserve_of_followers
mutant full_followers_store_no_markers broker/shard/dirs/space.c \
	's/return uses_reserve &&/return false && uses_reserve &&/'
by scene/full_followers_reject_producers
mutant producers_fill_the_reserve_of_followers broker/shard/serve/append.c \
	's/ \|\| replica_needs_full\(&p->replica\)\)/)/'
by scene/followers_that_store_nothing_stay_out
mutant a_stalled_follower_joins_the_isr broker/core/partition/replica.c \
	's/p->log_end == p->left_at \|\| //'
by scene/one_full_follower_delays_no_producer
mutant producers_wait_for_a_full_follower broker/core/partition/replica.c \
	's/if \(r->full\)(\n\t\tdrop_full)/if (r->full \&\& false)$1/'
by scene/a_killed_broker_serves_from_a_full_copying_disk
mutant no_space_at_close_fails_the_directory broker/shard/dirs/dirs.c \
	's/ && e != ERR_NOSPACE\)/)/' broker/shard/partition_end.c 's/plog_is_shortage\(e\)/false/'
by scene/a_deleted_topic_frees_a_full_copying_disk
mutant a_deleted_topic_needs_a_new_name broker/log/format/logdir.c \
	's/e == ERR_NOSPACE && fate == LOGDIR_DELETE/false/'
