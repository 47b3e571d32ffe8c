# shellcheck shell=sh
# mutants_restore.sh: bugs that cost records when a broker is restored; mutants_list.sh reads this file.
by scene/a_follower_keeps_what_a_rolled_back_leader_lacks
mutant a_follower_truncates_committed_records broker/core/partition/divergence.c \
	's/if \(from >= committed\)/if (true)/'
mutant a_clean_marker_covers_an_older_copy broker/shard/dirs/dirs_open.c \
	's/run\.was_running \? -1 : epoch/epoch/'
by scene/copied_checkpoints_are_ignored_on_a_disk_that_cannot_unlink
mutant a_full_disk_reads_copied_checkpoints broker/shard/dirs/dirs_open.c \
	's/dir->has_copied_starts && strcmp/false \&\& strcmp/'
by schedule/an_overlay_ends_where_a_later_segment_begins
mutant later_segments_continue_a_backup broker/log/scan.c \
	's/follows && sc->options->may_be_mixed/false/'
by scene/a_copy_without_hidden_files_does_not_lead
mutant a_stop_marker_covers_other_checkpoints broker/log/format/run_marker.c \
	's/found >= 0 && found != expected/found < -1/'
by unit/log/files_test
mutant an_empty_run_marker_counts_as_stopped broker/log/format/run_marker.c \
	's/out->was_running = true/out->is_copy = true/'
by unit/log/files_test
mutant a_failed_directory_keeps_no_run_marker broker/log/format/run_marker.c \
	's/FILE_WRITE \| FILE_CREATE, &empty/FILE_WRITE, \&empty/'
by scene/a_copy_over_a_killed_broker_does_not_lead
mutant the_run_marker_is_never_renewed broker/shard/dirs/checkpoints.c \
	's/k == HIGH_WATERMARK && !r->err/false/'
by scene/the_last_leader_gives_way_to_a_longer_log
mutant an_unverified_leader_never_resigns broker/core/partition/divergence.c \
	's/if \(follower_epoch >= m->unverified_epoch\)/if (true)/'
by scene/an_emptied_leader_does_not_give_way_over_its_own_records
mutant an_emptied_leader_forgets_its_records broker/core/partition/divergence.c \
	's/follower_epoch, end\) < end/follower_epoch, end) < 0/'
by scene/deleted_records_of_a_leader_still_conflict
mutant a_conflict_begins_at_the_log_start broker/core/partition/divergence.c \
	's/if \(offset != leader_start\)/if (offset != leader_start || true)/'
by scene/two_committed_logs_are_both_kept
mutant a_conflict_is_decided_without_the_operator controller/core/ctl_divergence.c \
	's/m->leader_high_watermark > m->offset/false/'
by story/controller_test
mutant a_move_removes_the_replica_in_conflict controller/core/election.c \
	's/return to->has_conflict &&/return false &&/'
by story/controller_test
mutant a_cancel_removes_the_last_leader controller/core/ctl_reassign.c \
	's/last\.n == p->last_known_elr\.n/last.n >= 0/'
by e2e/restored_broker.py:tombstones
mutant a_restored_replica_keeps_deleted_keys broker/core/partition/divergence.c \
	's/leaders > own &&/false \&\&/'
by schedule/a_follower_at_the_leaders_end_keeps_its_compacted_log
mutant removed_tombstones_lie_behind_a_leaders_end broker/shard/replication/reconcile.c \
	's/i64_min\(r->tombstones_removed_to, p->replica\.log_end\)/r->tombstones_removed_to/'
by story/follower_test
mutant an_emptied_log_takes_an_earlier_response broker/shard/replication/follow_apply.c \
	's/\{\n\tfollow_drop_responses\(p\);\n/{\n/'
by schedule/an_overlay_leaves_a_newer_recovery_point
mutant a_copy_keeps_its_recovery_points broker/shard/dirs/dirs.c \
	's/small_file_remove\(d->env, v->path, CHECKPOINT_RECOVERY_POINT\)/ERR_OK/'
by scene/a_leader_gives_way_to_an_epoch_that_it_never_saw
mutant a_follower_of_a_later_epoch_just_truncates broker/core/partition/divergence.c \
	's/return shared < latest \? shared : -1/return shared < 0 ? shared : -1/'
mutant a_killed_leader_commits_its_whole_log broker/core/partition/divergence.c \
	's/\t +i64_min\(f->checkpointed_high_watermark, (f->replica->log_end)\)\)/f->checkpointed_high_watermark > 0 ? $1 : 0)/'
by schedule/a_copy_of_a_compacted_log_keeps_its_segments
mutant a_hole_at_a_segments_base_passes_for_a_mixed_copy broker/log/scan.c \
	's/o->arg, first\.base_offset\)/o->arg, s->base)/'
