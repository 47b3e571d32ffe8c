# shellcheck shell=sh
# mutants_history.sh: metadata that went backwards; mutants_list.sh reads this file.
mutant offset_and_epoch_identify_a_history common/meta/history.c \
	's/h->terms\[at\]\.id == seen\.term_id \?/true ?/'
by scene/a_restored_controller_that_overtakes_is_refused
mutant a_refused_controller_goes_on_deciding controller/server/stale_log.c \
	's/b->has_resigned = must_resign = true;/must_resign = false;/'
by scene/a_restored_controller_is_refused_and_recovered
mutant a_restart_forgets_the_metadata_position broker/link/seen_position.c \
	's/if \(e \|\| f\.cluster !=/if (true || f.cluster !=/'
by scene/restarted_brokers_keep_a_replica_that_old_metadata_lacks
mutant a_replica_is_created_before_its_position broker/shard/partition_open.c \
	's/< j->image_offset/< 0/'
by scene/a_kill_before_the_position_is_saved
mutant missing_metadata_counts_as_a_removal broker/link/metadata_stream.c \
	's/im->n_breaks\+\+;//'
by scene/restarted_brokers_keep_a_replica_that_old_metadata_lacks
mutant a_leader_trusts_what_a_follower_once_had controller/core/raft/raft_leader.c \
	's/p->match = 0;/return;/'
by scene/a_restored_follower_catches_up
mutant voters_ignore_what_brokers_have_seen controller/server/quorum/quorum_witness.c \
	's/return lacks_witnessed\(q, end, term\) \|\|/return (void)end, (void)term,/'
by scene/a_restored_and_a_lagging_controller_elect_nobody
