# shellcheck shell=sh disable=SC2016
# mutants_mirror.sh: the hard cases of mirroring, each got wrong; mutants_list.sh reads this file.
copier=broker/mirror/core/copier.c
by 'scene/a_failover_aborts_open_transactions mirror'
mutant the_sources_producer_ids_outlive_a_switch broker/core/partition/producer.c \
	's/if \(p->copied_end == 0 \|\| p->is_past_copy/if (true || p->is_past_copy/'
by 'scene/a_failover_aborts_open_transactions mirror'
mutant a_failover_leaves_transactions_open broker/shard/serve/append_mirrored.c \
	's/abort_open\(p, INT64_MAX\)/MIRRORED_OK/; s/producers_first_open\(&p->producers\) >= 0\)/false)/'
by 'scene/the_source_trims_records_that_were_not_copied mirror'
mutant a_transaction_stays_open_across_a_gap broker/shard/serve/append_mirrored.c \
	's/end < p->copy\.skipped_to \? abort_open/false ? abort_open/'
by 'scene/offsets_are_clamped_to_a_slow_copy mirror'
mutant copied_offsets_are_not_clamped broker/mirror/core/group_offsets.c \
	's/if \(o->offset > limit\)/if (false)/'
by 'scene/a_source_diverges_while_the_mirror_is_paused mirror'
mutant a_copy_ignores_a_truncation_at_the_source $copier \
	's/\.broker = -1,/.broker = -1, .ignores_epochs = true,/; s/ignores_epochs = false/ignores_epochs = true/;
	s/if \(e == ERR_NOT_FOUND\) \{/if (true) {/'
by 'scene/the_source_trims_records_that_were_not_copied mirror'
mutant a_copy_skips_a_gap_silently $copier \
	's/if \(!begins_anywhere &&/if (false &&/'
by 'scene/an_idle_copy_follows_the_sources_log_start mirror'
mutant a_copy_trims_to_where_it_resumed $copier \
	's/return i64_min\(c->source_start, v->end\);/return c->source_start > 0 ? v->end : 0;/'
by 'scene/a_copy_begins_inside_a_batch mirror'
mutant a_batch_that_holds_the_log_start_is_refused broker/core/partition/copy_rules.c \
	's/b->base_offset < c->next && !c->is_empty/b->base_offset < c->next/'
by 'scene/a_copy_that_missed_tombstones_stops mirror'
mutant a_copy_misses_tombstones_silently $copier \
	's/return retention_ms >= 0 &&/return false &&/'
by scene/the_sources_epoch_overtakes_the_copys
mutant a_copys_leader_epoch_is_not_raised broker/core/partition/copy_rules.c \
	's/if \(i32_max\(b->leader_epoch, 0\) >= c->leader_epoch\)/if (false)/' \
	broker/mirror/fetch_schedule.c 's/!is_parked && c->source_epoch >= /false && c->source_epoch >= /'
by 'scene/a_promotion_waits_for_the_last_records mirror'
mutant a_promotion_does_not_wait_for_the_lag broker/mirror/core/switch_rules.c \
	's/if \(waits_for_records\(f, why\)\)/if (false)/'
by 'scene/a_reversal_never_leaves_two_writable_copies mirror'
mutant a_sealed_topic_takes_writes broker/shard/partition/copy_state.c \
	's/(p->is_read_only = p->mirroring\.is_copy) \|\| mirror_topic_is_read_only\(t\);/$1;/'
by 'scene/a_replica_that_was_away_sets_its_records_aside mirror'
mutant a_rejoin_keeps_what_was_never_copied broker/shard/partition/copy_state.c \
	's/!\(e = discard_run_cut\(c, log\)\)/true/'
by 'scene/a_stale_manager_overwrites_no_commit mirror'
mutant a_stale_manager_stores_offsets broker/coord/group/mirrored_offsets.c \
	's/t->mirror->generation == generation &&//; s/o, mirror_topic_is_promoted\(t\), out/o, false, out/;
	s/mirror_find_manager\(image, in->mirror\) != in->manager/false/'
by scene/a_failover_waits_for_enough_replicas
mutant a_switch_ends_below_min_isr broker/shard/serve/append_mirrored.c \
	's/if \(!replica_has_enough\(r\)\)/if (false)/'
