# mutants_compact.sh: known bugs of compaction; mutants_list.sh reads this file.
by unit/log/compact_test
mutant tombstones_are_dropped_early_KAFKA_8522 broker/log/compact/compact_filter.c \
	's/return rules->may_forget && .*?;/return true;/s'
by unit/log/compact_test
mutant tombstones_are_never_dropped_KAFKA_4529 broker/log/compact/compact_filter.c \
	's/return rules->may_forget && .*?;/return false;/s'
by scene/a_tombstone_waits_for_a_replica_round_after_round
mutant tombstones_go_while_a_replica_is_behind broker/shard/tasks/compact_run.c \
	's/return ip && ip->isr\.n == ip->replicas\.n;/return ip != NULL;/'
by unit/log/compact_test
mutant new_segments_come_before_the_old_are_gone_KAFKA_6324 broker/log/segment_swap.c \
	's/(\tif \(\(e = retire_old\()/\te = rename_all(l, x->base, ".swap", "");\n$1/'
by unit/log/compact_test
mutant offsets_are_counted_anew broker/log/compact/compact_filter.c \
	's/(to->n_records = sum->n_kept;)/$1\n\tto->last_offset_delta = sum->n_kept - 1;/'
by unit/log/compact_test
mutant a_full_key_map_says_nothing broker/log/compact/compact_map.c \
	's/(\|\| \(s->rest == 0 && m->n == m->n_max\)\)\n\t\treturn) false;/$1 true;/'
by unit/log/compact_filter_test
mutant markers_go_with_the_first_round_KAFKA_13727 broker/log/compact/compact_txns.c \
	's/return had_data \? TXN_MARKED : TXN_EMPTY;/return TXN_EMPTY;/g; s/if \(had_data\)\n/if (false)\n/'
by unit/log/compact_filter_test
mutant the_last_sequence_goes broker/log/compact/compact_filter.c \
	's/return p->last_offset == batch_last_offset\(b\);/return false;/'
by unit/log/exchange_test
mutant truncations_know_no_exchange broker/log/truncate.c \
	's/\tif \(\(e = plog_exchange_undo.*?\n\t\treturn e;\n//s'
mutant holes_of_the_leader_are_refused broker/shard/replication/follow_apply.c \
	's/if \(!r->has_holes && !p->conf\.is_compacted\)/if (true)/'
by unit/log/compact_test
mutant the_neighbour_is_taken_for_stale broker/log/compact/compact_map.c \
	's/was = \(s->rest & OFFSET_MASK\) - 1;/was = (s->rest & OFFSET_MASK) - 2;/'
by schedule/where_an_epoch_began_is_compacted
mutant the_beginning_of_an_epoch_goes broker/log/compact/compact.c \
	's/b->leader_epoch > r->epoch;/false;/'
by schedule/a_new_replica_begins_with_a_hole
mutant a_first_hole_is_of_older_epochs broker/shard/partition/partition_write.c \
	's/if \(p->epochs\.n == 0 && \(end > 0/if (false && (end > 0/'
by schedule/the_power_takes_the_end_of_a_segment_of_a_table
mutant a_lost_end_is_taken_for_a_hole broker/log/holes.c \
	's/\*may = !holes_is_whole\(adopted, end, base\);/*may = true;/'
by schedule/the_power_keeps_the_last_rename_of_an_exchange
mutant an_exchange_trusts_the_order_of_renames broker/log/segment_swap.c \
	's/x->err = x->env->files->sync_dir\(x->env, x->dir\);/x->err = ERR_OK;/'
by schedule/aborts_move_to_other_segments
mutant aborts_move_by_the_old_segments broker/shard/partition/aborts.c \
	's/aborted, copy, 0/aborted, p->log, 0/'
by scene/a_failed_preparation_is_reported
mutant a_round_that_cannot_begin_is_tried_at_once broker/shard/tasks/compact_run.c \
	's/\t\tnote_result\(p, &\(struct compaction\).*?;\n/\t\t(void)p;\n/s'
by scene/a_long_poll_is_no_lag
mutant a_fetch_waits_longer_than_a_follower_may_lag broker/shard/replication/follow_request.c \
	's/i64_min\(c->fetch_wait_ms, c->lag_max_ms \/ 2 \+ 1\)/c->fetch_wait_ms/'
by unit/log/cut_test
mutant a_new_beginning_counts_unsynced broker/log/truncate.c \
	's/e == ERR_OK && l->config\.flushes_always \?/false ?/'
by unit/core/txn_test
mutant a_predecessor_aborts_what_is_open broker/core/txn/txn.c \
	's/ && \(in->epoch < 0 \|\| in->epoch == s->epoch\)//'
by e2e/compaction.py:rolls_often
mutant snapshots_are_written_side_by_side broker/shard/partition/persist.c \
	's/\tif \(is_first\)\n\t\tbegin_save\(p\);/\tj->copy->aborts = aborts_unsaved(p, offset, &j->copy->n_aborts);\n\tenv_submit(p->shard->env, &j->job);/; s/\tbegin_save\(p\);\n\tend_save/\tend_save/'
