# mutants_list.sh: the bugs that mutants.sh puts back; it reads this file and defines `mutant`.
#
#   mutant NAME FILE PERL [FILE PERL]...    each perl expression must change its file
#   by WHAT                                 before it: what is tried first, for hundreds of seeds do
#                                           not find it: scene/NAME, storm, a test program's path
#
# Names end with the id of the report or proposal that the bug is from.

# ---- what the leader counts, and shows
mutant hw_without_maximal_isr_KAFKA_8836 broker/core/partition/replica.c \
	's/return \(replica_maximal_isr\(r\) & bit\(at\)\) != 0 \|\|\n.*?;/return (r->isr & bit(at)) != 0 && is_caught_up(r, p, now_ms);/s'
mutant hw_below_min_isr_KAFKA_15583 broker/core/partition/replica.c \
	's/if \(!replica_has_enough\(r\)\) \{/if (false) {/'
by story/controller_test
mutant a_widened_topic_keeps_its_min_isr controller/core/ctl.c \
	's/\t\traise_min_isr\(r\);\n//'
by scene/a_lower_minimum_is_the_next_leaders
mutant min_isr_is_heard_before_the_isr broker/shard/partition_adopt.c \
	's/(\n\t)take_conf(\(p, t\);\n\tcopy_state_adopt\()/$1partition_refresh_conf$2/'
by scene/a_fetch_of_an_earlier_epoch_does_not_count
mutant hw_counts_earlier_epochs_KIP_320 broker/core/partition/replica.c \
	's/(p->broker_epoch = )p->log_end = (p->log_start = )/$1$2/'
by scene/an_earlier_fetch_of_the_same_log_does_not_count
mutant fetch_of_another_epoch_counts_KAFKA_7395 broker/shard/serve/read.c \
	's/op->leader_epoch < p->replica.leader_epoch\)/op->leader_epoch < 0)/; s/ && op->leader_epoch == r->leader_epoch\)/)/; s/op->leader_epoch > p->replica.leader_epoch\)/op->leader_epoch < 0)/'
mutant diverging_fetch_counts_KAFKA_13141 broker/shard/serve/read.c \
	's/(diverges\(c, op, p\)\) \{\n)/$1\t\tpartition_step(p, &(struct replica_event){ .kind = REPLICA_EV_FETCHED_BY, .now_ms = env_mono_ms(c->call.to->env), .fetched = { c->replica, c->replica_epoch, op->offset, op->log_start_of_follower } });\n/'
mutant joins_at_stale_hw_KAFKA_7128 broker/core/partition/replica.c \
	's/i64_max\(r->high_watermark, r->epoch_start\)/0/'
by scene/a_dead_broker_is_not_let_in
mutant ineligible_holds_back_KAFKA_15021 broker/core/partition/replica.c \
	's/\(is_eligible\(p\) && is_caught_up/(is_caught_up/'
mutant retry_is_forgotten_KAFKA_14144 broker/core/partition/replica.c \
	's/(case ISR_RETRY:.*?)\t\tpropose\(r, r->isr_pending, out\);\n/$1/s'
by scene/an_earlier_life_is_not_let_in
mutant an_old_life_counts_KAFKA_14617 broker/core/partition/replica.c \
	's/\(broker_epoch < p->alive_epoch \|\| broker_epoch < p->broker_epoch\)/false/; s/ && \(p->broker_epoch == -1 \|\| p->broker_epoch == p->alive_epoch\)//; s/\t\tif \(r->peers\[at\]\.broker_epoch >= 0 &&\n.*?-1;\n//s' \
	controller/core/ctl_partition.c 's/member->broker_epoch != b->epoch\)/false)/'
mutant acks_all_is_acks_1 broker/shard/serve/append.c 's/if \(c->acks != -1 \|\|/if (c->acks != -2 ||/'
mutant readers_see_the_uncommitted broker/shard/serve/read_watch.c \
	's/(partition_last_stable\(p\) : )p->replica\.high_watermark;/$1p->replica.log_end;/'
mutant sessions_know_no_epoch_KAFKA_9338 broker/api/data/fetch.c \
	's/\.leader_epoch = s->ask\.current_leader_epoch,/.leader_epoch = -1,/'
mutant duplicates_are_appended broker/core/partition/producer.c \
	's/return PRODUCER_DUPLICATE;/return PRODUCER_OK;/'
mutant gaps_are_appended broker/core/partition/producer.c \
	's/return PRODUCER_OUT_OF_ORDER;/return PRODUCER_OK;/'
by scene/what_was_written_long_ago_is_not_out_of_order
mutant what_was_long_ago_is_out_of_order broker/core/partition/producer.c \
	's/return producer_seq_is_after\(producer_first_seq.*?;/return false;/'
by scene/who_writes_old_records_is_not_forgotten
mutant producers_age_by_their_records broker/core/partition/producer.c \
	's/i64_max\(b->max_timestamp_ms, now_ms\)/b->max_timestamp_ms/'
by scene/a_new_replica_knows_who_wrote_what_is_deleted
mutant new_replicas_know_no_producers broker/shard/replication/producer_sync.c \
	's/return p->sync.piece \?.*?;/return PRODUCERS_KNOWN;/'
by unit/core/replica_test
mutant who_does_not_know_the_producers_joins broker/core/partition/replica.c \
	's/!p->lacks_producers && //'
by scene/a_truncation_forgets_no_producer
mutant truncations_forget_producers broker/shard/partition/partition_rebuild.c \
	's/\tproducers_merge\(&p->producers, &before\);\n//'
mutant producers_of_an_unread_log_are_believed broker/shard/replication/producer_sync.c \
	's/s->piece && s->piece_end <= plog_end\(p->log\)/s->piece/'
by scene/a_second_batch_does_not_overtake_a_refused_first
mutant a_refused_first_batch_is_overtaken broker/core/partition/batch_order.c \
	's/return refused_before\(.*?\);/return 0;/'
by scene/what_follows_a_refused_batch_is_not_out_of_order
mutant what_follows_a_refused_batch_is_out_of_order broker/core/partition/batch_order.c \
	's/int error = refused_with\(f, a\);/int error = e ? 0 : refused_with(f, a);/'
by scene/what_another_leader_took_is_not_refused_any_more
mutant what_another_leader_took_stays_refused broker/core/partition/batch_order.c \
	's/(v == PRODUCER_OK && producers_find\(f->known, a->id\))/$1 \&\& !refused_with(f, a)/'
by scene/a_second_batch_does_not_overtake_the_leader_of_before
mutant the_leader_of_before_is_overtaken broker/core/partition/batch_order.c \
	's/if \(f->may_come \|\|/if ((e \&\& f->may_come) || false \&\&/'
by scene/what_follows_the_leader_of_before_is_not_out_of_order
mutant what_is_still_at_the_leader_of_before_is_lost broker/core/partition/batch_order.c \
	's/if \(f->may_come \|\|/if ((!e \&\& f->may_come) ||/'
by scene/an_unclean_leader_keeps_no_producer_waiting
mutant unclean_elections_stop_producers broker/core/partition/batch_order.c \
	's/if \(e && !is_lost\(e, a, f->lost_from\)\)/if (e)/'
by scene/an_unclean_leader_keeps_no_producer_waiting
mutant unclean_leaders_keep_producers_waiting broker/shard/replication/succession.c \
	's/handover_give_up\(.*?\);//'
by scene/a_last_leader_that_is_back_waits_for_what_is_early
mutant the_last_leader_is_back_and_waits_for_nothing broker/shard/replication/succession.c \
	's/\(p->conf\.unclean_election \|\|/(true ||/'
by scene/a_leader_of_before_that_follows_has_nothing
mutant who_follows_may_hold_something_still broker/shard/replication/succession.c \
	's/peer && peer->began_ms != TIME_NEVER/false/'
# ---- what the follower does
mutant truncates_to_its_hw_KIP_101 broker/shard/replication/follow_apply.c \
	's/epoch_cache_truncation_point\(&p->epochs, leader_end, p->replica\.high_watermark,\s*end\);/i64_min(p->replica.high_watermark, end);/'
mutant follower_never_truncates broker/shard/replication/follow_apply.c \
	's/return truncate_at\(p, to, r->log_start_offset, r->high_watermark\);/return FOLLOW_GO_ON;/'
mutant follower_is_never_told_to_truncate broker/shard/serve/read.c \
	's/\t\top->diverging = end;/\t\t;/'
mutant last_fetched_epoch_is_forgotten_KAFKA_15510 broker/shard/replication/follow_request.c \
	's/reconcile_fetch_epoch\(p\);/EPOCH_NONE;/'
by scene/what_is_left_after_a_cut_is_not_committed_by_it
mutant hw_before_truncation_KAFKA_14704 broker/shard/replication/follow_apply.c \
	's/(\treturn truncate_at\(p, to, r->log_start_offset, r->high_watermark\);)/\tpartition_step(p, &(struct replica_event){ .kind = REPLICA_EV_APPENDED, .now_ms = env_mono_ms(p->shard->env), .appended = { plog_end(p->log), INT64_MAX \/ 2, 0 } });\n$1/'
by scene/histories_with_epochs_in_turns
mutant fast_failover_KAFKA_6361 broker/core/partition/epoch_cache.c \
	's/(KIP_279\);\n\t\treturn i64_min\()ours\.start_offset/$1leader_end.start_offset/'
mutant empty_epochs_stay_KAFKA_10706 broker/core/partition/epoch_cache.c \
	's/(truncate_end.*?)start_offset >= offset\)/$1start_offset > offset)/s'
mutant epoch_of_no_records_KAFKA_7415 broker/shard/partition/persist.c \
	's/\tepoch_cache_assign\(&p->epochs, p->replica\.leader_epoch, p->replica\.log_end\);\n//'
by scene/level_after_truncation
mutant marks_lost_with_a_divergence broker/api/data/fetch.c \
	's/ \|\|\s+op->diverging\.epoch != EPOCH_NONE/, .must_tell = op->diverging.epoch != EPOCH_NONE/'
# ---- what the controller decides, and who believes it
mutant leader_from_outside_the_isr controller/core/election.c \
	's/return image_ids_has\(to->isr\.n > 0 \? &to->isr : &to->elr, broker\) &&/return/'
mutant elr_is_ignored_KIP_966 controller/core/election.c \
	's/\tif \(is_enough\(e, to\) \|\| e->forgets_elr\)\n\t\treturn;\n/\treturn;\n/'
mutant lossy_restart_stays_eligible_KIP_966 controller/core/ctl_broker.c \
	's/e\.lossy = is_lossy \? l->broker->id : -1;/e.lossy = -1;/'
mutant lossy_restart_unnoticed_KAFKA_18635 controller/core/ctl_broker.c \
	's/return epoch >= 0 &&/return true ||/'
mutant fenced_joins_KAFKA_13916 controller/core/ctl_partition.c \
	's/!image_broker_active\(im, member->id\)/b == NULL/'
by story/controller_test
mutant what_nobody_agreed_to_is_lost controller/core/ctl_elect.c \
	's/if \(a == NULL\)\n/if (a == NULL || a != NULL)\n/'
by story/controller_test
mutant stale_proposals_KAFKA_12367 controller/core/ctl_partition.c \
	's/item->partition_epoch < p->partition_epoch\)/false)/'
by scene/an_eligible_replica_loses_its_power
mutant any_boot_will_do_KIP_966 broker/log/format/run_marker.c 's/uuid_eq\(boot, was\)/true/'
by scene/rot_in_an_eligible_replica_keeps_it_from_leading
mutant damage_is_kept_quiet broker/shard/partition_open.c \
	's/return is_damage_unexpected\(j\);/return false;/'
mutant leader_epoch_stays_KAFKA_18106 controller/core/election.c \
	's/if \(to->leader != was->leader \|\|/if ((to->leader >= 0 \&\& to->leader != was->leader) ||/; s/to->leader_epoch \+= \(/to->leader_epoch += was->leader >= 0 \&\& (/'
mutant metadata_is_not_synced controller/server/mlog/mlog.c \
	's/(\t\te = )r->file->ops->sync\(r->file\);/$1ERR_OK;/'
# ---- the coordinators of groups
mutant deposed_coordinators_go_on_KAFKA_16118 broker/shard/partition_listeners.c \
	's/\.lost_leadership = stop_coordinator,//'
by scene/an_offset_is_told_when_it_is_certain
mutant commits_of_before_are_not_shown_KAFKA_5600 broker/coord/group/offsets.c \
	's/coord_wait_for_takeover\(c, a\) \|\| (coord_rekey_delays\(c, a, ACCESS_READ\))/$1/'
by scene/a_commit_meets_the_tidying
mutant an_old_offset_behind_a_newer_KAFKA_4704 broker/coord/group/log_rewrite.c \
	's/return g->n_writes == 0 &&/return/'
by scene/a_coordinator_of_before_is_back
mutant commits_are_answered_before_they_are_committed broker/coord/write.c \
	's/w->end <= c->p->replica\.high_watermark/w->end <= c->p->replica.log_end/'
by scene/a_long_rebalance_keeps_the_offsets
mutant offsets_expire_in_a_rebalance_KAFKA_13636 broker/coord/group/offset_expiry.c \
	's/!is_hidden && g->type->reads/!is_hidden \&\& g->classic.state == CLASSIC_STABLE \&\& g->type->reads/' \
	broker/coord/group/classic_type.c 's/\? 0 : INT64_MAX;/? 0 : 0;/'
by story/group_test
mutant commits_of_any_generation_count broker/core/group/classic_group.c \
	's/(may_commit\(struct classic_group \*g, const.*?)ev->member\.generation != g->generation/$1false/s'
by unit/core/classic_group_test
mutant assignments_are_told_before_they_are_stored broker/core/group/classic_sync.c \
	's/(g->assigned_by = now->fx->store;\n)/$1\tassigned(g, KERR_NONE, now);\n/'
by story/group_test
mutant who_is_silent_stays_KAFKA_9752 broker/core/group/classic_group.c \
	's/if \(m->deadline_ms > now->ms\) \{/if (true) {/'
by scene/a_new_coordinator_costs_no_rebalance
mutant loaded_members_have_no_session broker/core/group/classic_sync.c \
	's/classic_touch\(g, m, now_ms\);\n/classic_wake_at(g, m->deadline_ms);\n/'
by scene/members_with_names_are_restarted
mutant a_name_does_not_help broker/core/group/classic_join.c \
	's/if \(is_settled && str_eq\(choose_protocol/if (false \&\& str_eq(choose_protocol/'
by story/group_test
mutant nobody_ends_the_syncing_KAFKA_12890 broker/core/group/classic_group.c \
	's/if \(g->phase_ms <= now->ms\)/if (g->phase_ms <= now->ms \&\& g->state == CLASSIC_PREPARING)/'
mutant coordinators_answer_while_they_load broker/coord/coord.c \
	's/\} else if \(c->state == COORD_READY[^{]*\{/} else if (true) {/'
# ---- what is on the device
by scene/producers_move_with_the_log
mutant producers_stay_behind_a_move broker/shard/tasks/move_swap.c \
	's/e = producers_copy_write\(.*?\);/e = ERR_OK;/'
by scene/a_replica_is_elected_while_it_truncates
mutant a_truncating_replica_takes_a_role broker/shard/partition_adopt.c 's/d->is_cutting \|\| //'
by scene/a_truncation_waits_for_descriptors
mutant truncation_needs_its_descriptors broker/shard/partition/partition_truncate.c 's/return plog_is_shortage\(e\) \? ERR_OK : e; \/\* the log is cut/return e; \/*/'
by unit/log/recover_test
mutant cut_needs_its_descriptors broker/log/truncate.c 's/ && plog_is_shortage\(e = plog_settle_cut\(l\)\)\)\n\t\te = ERR_OK;/)\n\t\te = plog_settle_cut(l);/'
by scene/a_move_waits_for_descriptors
mutant moves_end_without_descriptors broker/shard/tasks/move.c 's/e == ERR_NOFILES \|\| \(m->/(m->/'
by scene/a_move_waits_for_descriptors
mutant copy_keeps_the_name_it_could_not_sync broker/shard/tasks/move_swap.c \
	's/env->files->rename\(env, to, m->future\.path\) == ERR_OK/true/'
by scene/a_snapshot_is_made_up_for
mutant snapshot_of_a_roll_is_lost broker/shard/tasks/retention.c 's/p->lacks_producers \|\| //'
by scene/the_scan_teaches_epochs
mutant epochs_of_the_scan_are_forgotten broker/shard/partition_open.c \
	's/p->epochs_saved = j->epochs_loaded;/p->epochs_saved = p->epochs.version;/'
by scene/stopped_before_it_could_register
mutant clean_mark_over_torn_logs broker/shard/dirs/dirs.c \
	's/\(dir->was_clean \|\| is_recovered\(d, i\)\)/(is_recovered(d, i) + 1 > 0)/'
by scene/a_clean_stop_is_proof_against_a_power_failure
mutant clean_mark_before_the_sync broker/log/log.c \
	's/\t\t\te = plog_sync_segment\(&l->v\[i\]\);/\t\t\te = ERR_OK;/'
by unit/log/crash_test
mutant names_are_not_synced broker/log/flush.c \
	's/if \(f->names_changed && !f->err\)/if (false)/'
mutant home_is_not_synced_KAFKA_3968 broker/log/flush.c \
	's/if \(f->is_unnamed && !f->err\)/if (false)/'
by storm
mutant failed_sync_is_ignored broker/log/flush.c \
	's/if \(f->err != ERR_OK\)/if (false)/'
by storm
mutant durable_is_what_is_written broker/log/flush.c \
	's/i64_max\(l->recovery_point, f->upto\)/l->end/'
mutant rolled_in_a_flush_is_clean broker/log/flush.c \
	's/s->base == f->active_base && i < l->n - 1/false/'
mutant segment_outgrows_its_index_KAFKA_5413 broker/log/append.c \
	's/\tif \(in->last_offset - s->base > INT32_MAX\)\n\t\treturn true;\n//'
mutant retention_past_hw_KAFKA_5634 broker/shard/tasks/retention.c \
	's/bound = p->replica\.high_watermark;/bound = plog_end(p->log);/'
by scene/retention_forgets_no_producer
mutant retention_forgets_producers broker/shard/tasks/retention.c \
	's/producers_count\(&p->producers\) > 0/false/'
# ---- replicas that move
by unit/cli/plan_test
mutant moves_forget_the_factor common/meta/image.c \
	's/return image_ids_without\(&p->replicas, &p->removing\);/return p->replicas;/'
by unit/meta/placer_test
mutant replicas_crowd_a_rack common/meta/placement/placer.c 's/int32_t d = a->in_row - b->in_row;/int32_t d = 0;/'
by unit/meta/placer_test
mutant drained_brokers_get_replicas common/meta/placement/placer.c 's/!b->is_drained && //'
by unit/meta/placer_test
mutant leaders_are_not_even common/meta/placement/placer_lead.c \
	's/while \(hand_along\(p, &c\)\)\n\t\t;/(void)hand_along;/'
by story/controller_test
mutant drained_is_forgotten_by_a_new_process common/meta/image_apply.c \
	's/had && im->brokers\[at\]->is_drained/false/'
by story/controller_test
mutant throttles_outlive_their_moves controller/core/ctl.c 's/end_throttles\(r\);/;/'
by scene/a_target_dies_on_the_way
mutant one_target_in_sync_is_enough_KAFKA_15665 controller/core/election.c \
	's/!contains\(&to->isr, &targets\)\)/image_ids_without(&targets, &to->isr).n == targets.n)/'
mutant old_replicas_go_first controller/core/ctl_reassign.c \
	's/\tfor \(int32_t i = 0; i < x->removing\.n; i\+\+\)\n.*?;\n/\tx->removing.n = 0;\n/'
by scene/a_move_is_taken_back
mutant cancelled_ones_stay_in_sync_KAFKA_9672 controller/core/election.c \
	's/\tto->isr = image_ids_without\(&to->isr, &gone\);\n/\t(void)gone;\n/'
by story/controller_test
mutant a_held_broker_is_unfenced controller/core/ctl_broker.c \
	's/!b->is_fenced \|\| b->is_held\)/!b->is_fenced)/'
by story/controller_test
mutant a_new_process_is_not_held controller/core/ctl_broker.c \
	's/rec->held = old != NULL && old->is_held/rec->held = false/'
by story/controller_test
mutant cancel_loses_what_only_targets_have controller/core/ctl_reassign.c \
	's/return (isr\.n > 0 \|\| is_any_alive\(im, &elr\))/return true || $1/'
by story/controller_test
mutant cancel_below_min_isr controller/core/ctl_reassign.c \
	's/return (n_left < i32_min)/return false \&\& $1/'
by story/controller_test
mutant cancel_removes_an_eligible_copy controller/core/ctl_reassign.c \
	's/n_left < p->isr\.n \+ p->elr\.n/p->elr.n == 0 \&\& n_left < p->isr.n/'
by story/controller_test
mutant second_move_forgets_where_it_began controller/core/ctl_reassign.c \
	's/original = image_ids_without\(&p->replicas, &p->adding\)/original = p->replicas/'
by story/controller_test
mutant removed_replica_is_not_fenced controller/core/election.c \
	's/ \|\|\n\t    !contains\(&to->replicas, &was->replicas\)//'
mutant removed_leader_leads_on controller/core/election.c \
	's/if \(to->leader >= 0 && is_valid\(e, to, to->leader\)\)/if (to->leader >= 0 \&\& can_lead(e, to, to->leader))/'
mutant moved_replica_is_kept broker/shard/shard_image.c \
	's/\t\telse if \(\(p = partition_find\(s, t->id, n\)\)\)\n[^;]*;\n/\t\t(void)p;\n\t\t(void)evidence;\n/'
by scene/who_was_away_lets_go
mutant start_keeps_what_moved_away broker/shard/shard_image.c \
	's/\tif \(!was\)\n\t\tremove_moved\(s, evidence\);\n/\t(void)remove_moved;\n/'
by scene/a_leader_slows_only_who_catches_up
mutant throttle_slows_those_in_sync_KIP_73 broker/shard/partition/partition.c \
	's/return is_named && !replica_is_awaited.*?;/return is_named;/'
by scene/a_leader_slows_only_who_catches_up
mutant leader_minds_no_throttle_KIP_73 broker/shard/serve/read.c \
	's/if \(rate != THROTTLE_NONE &&/if (false \&\&/'
by scene/a_follower_is_slow_only_to_catch_up
mutant follower_minds_no_throttle_KIP_73 broker/shard/replication/follow_apply.c \
	's/if \(rate == THROTTLE_NONE \|\|/if (true ||/'
# ---- a replica that moves between log directories
by scene/a_truncation_reaches_the_copy
mutant copy_hears_of_no_truncation broker/shard/tasks/move.c \
	's/\tif \(p->move\)\n\t\tp->move->cut = i64_min.*?;\n/\t(void)p, (void)offset;\n/'
by scene/what_was_synced_stays_so
mutant copy_is_not_synced broker/shard/tasks/future_log.c 's/e = plog_flush_now\(f->log\);//'
by scene/epochs_move_with_the_log
mutant copy_has_no_epochs broker/shard/tasks/move_swap.c \
	's/e = epoch_file_write\(.*?\);/e = ERR_OK;/'
by scene/epochs_move_with_the_log
mutant copy_lacks_the_last_epoch broker/shard/tasks/move_swap.c 's/, s->n_epochs\)/, s->n_epochs - 1)/'
by scene/leaders_change_during_a_move
mutant leader_change_ends_the_copy_KAFKA_9654 broker/shard/partition_listeners.c \
	's/\.failed = end_move,/$& .lost_leadership = end_move,/'
by scene/a_move_goes_on_after_a_kill
mutant move_is_forgotten_by_a_start broker/shard/partition_adopt.c 's/\tmove_resume\(p\);\n//'
by scene/a_kill_before_the_copy_is_cut
mutant copy_of_before_is_believed broker/shard/tasks/move.c 's/if \(!is_of_now\(m\)\)/(void)is_of_now; if (false)/'
by scene/the_directory_of_before_fails
mutant the_older_copy_is_kept broker/shard/dirs/second_copy.c 's/if \(order < 0/if (order > 0/'
by scene/a_second_copy_is_renamed_when_there_is_space
mutant a_second_copy_keeps_its_name broker/shard/dirs/second_copy.c 's/if \(e == ERR_NOSPACE\)/if (false)/'
by scene/an_unusable_directory_gets_no_unclean_election
mutant an_unusable_directory_is_given_up broker/shard/partition_open.c 's/dirs->has_unusable/dirs == NULL/g'
# ---- a broker that stops, or was stopped
by scene/the_next_leader_hears_of_it_late
mutant relay_asks_once broker/api/data/relay.c \
	's/is_refused\(out\) && env_mono_ms\(env\) < w->until_ms/false \&\& is_refused(out)/'
by scene/what_was_passed_on_is_passed_on_once
mutant relay_asks_again_without_an_answer broker/api/data/relay.c \
	's/i64_max\(w->until_ms - env_mono_ms\(r->all->shard->env\), 1\)/AGAIN_MS/; s/if \(e \|\| read_answer/if (e == ERR_TIMEOUT)\n\t\task(r);\n\telse if (e || read_answer/'
by unit/core/handover_test
mutant overtaken_batch_is_told_as_loss broker/core/partition/handover.c \
	's/if \(state == FORMER_PASSES_ON\)/if (false)/'
by scene/a_leader_that_stops_passes_produces_on
mutant leads_on_in_shutdown controller/core/ctl_broker.c \
	's/(void decide_begin_shutdown.*?)\tleave_everything\(r,\n.*?\);\n/$1/s'
by story/controller_test
mutant shutting_down_may_lead common/meta/image.c 's/ && !b->in_controlled_shutdown//'
by scene/an_eligible_replica_loses_its_power
mutant marker_outlives_the_power broker/log/format/run_marker.c 's/!uuid_is_zero\(boot\) && //; s/ && uuid_eq\(boot, was\)//'
by story/controller_test
mutant damaged_may_be_last_known_KIP_966 controller/core/election.c \
	's/\tif \(e->is_damaged\)\n.*?;\n//'
mutant elr_stays_beside_enough_KIP_966 controller/core/election.c \
	's/\tto->elr\.n = 0;\n\tif \(is_enough\(e, to\)\)\n\t\treturn;/\tto->elr.n = 0;/; s/\tASSERT\(out\.to\.elr\.n == 0.*?;\n//'
by scene/the_first_one_back_leads
mutant elr_forgets_the_others_KIP_966 controller/core/election.c \
	's/(i < eligible\.n && )!out->is_unclean/$1false/'
by story/controller_test
mutant recovering_leader_lets_others_in controller/core/election.c \
	's/to->is_recovering = to->is_recovering \|\| out->is_unclean;/;/'
by scene/what_was_done_is_no_reason_to_refuse_it
mutant asked_again_is_decided_again controller/core/ctl_dedup.c \
	's/if \(str_null\(packed\)\)/if (packed.n < INT32_MAX)/'
by scene/a_vote_that_was_given_is_no_reason_to_refuse_it
mutant vote_asked_again_is_refused controller/server/quorum/quorum_admin.c \
	's/if \(is_so\(verdict\) && /if (false && /'
# ---- who is silent, and who is gone
by scene/a_short_stall_costs_no_leadership
mutant a_stall_is_taken_for_the_end controller/core/suspect.c 's/beat_us \+ s->stall_us/beat_us/'
by scene/a_stopped_leader_is_replaced_soon
mutant a_connection_is_a_sign_of_life broker/link/peer_check.c \
	's/(\tenv->peers->send\(conn, &out, 1\);\n)/$1\ttell(k, true);\n/'
by scene/a_stopped_leader_is_replaced_soon
mutant nobody_looks_who_is_there broker/link/peer_check.c 's/if \(k->n_ticks < TICKS\)/if (true)/'
by scene/queued_fetches_confirm_no_leadership
mutant queued_fetches_count broker/shard/replication/contact.c 's/\(absent_ms > 0 /(absent_ms < 0 /'
by scene/an_isolated_leader_disconnects_its_clients
mutant isolation_keeps_waiting_requests broker/shard/replication/isolation.c 's/if \(!m->to->is_stopping\)/if (false)/'
by scene/an_isolated_leader_disconnects_its_clients
mutant isolation_accepts_new_requests broker/client/client.c 's/e \|\| is_turned_away\(q\)/e || (false && is_turned_away(q))/'
by scene/a_leader_that_peers_list_as_fenced_disconnects_its_clients
mutant isolation_ignores_fencing broker/shard/replication/isolation.c 's/return is_fenced;/return false && is_fenced;/'
by scene/brokers_serve_without_a_controller
mutant a_lost_controller_is_isolation broker/shard/replication/isolation.c 's/return is_fenced;/return true || is_fenced;/'
by scene/the_last_running_broker_serves
mutant dead_peers_are_isolation broker/shard/replication/isolation.c 's/\+\+iso->n_down == iso->n_probes/false/'
by story/suspect_test
mutant one_that_stood_still_judges_at_once controller/core/suspect.c \
	's/s->heard_us =\s*i64_max\(s->heard_us,\s*i64_min.*?;/;/s'
by story/suspect_test
mutant nobody_else_need_miss_it controller/core/suspect.c 's/s->missed_by >= 0 && silent_us/silent_us/'
# ---- the controllers' shell around raft
mutant answered_before_commit controller/server/node.c \
	's/\t\tif \(p->end > end\)\n\t\t\treturn;\n//; s/if \(p->end == n->stable->offset\)/if (true)/'
mutant brokers_hear_before_commit controller/server/link_stream.c \
	's/int64_t committed = n->stable->offset;/int64_t committed = mlog_end(n->log);/; s/while \(l->sent < n->stable->offset && raw/while (l->sent < mlog_end(n->log) \&\& raw/'
mutant vote_is_not_written controller/server/quorum/quorum.c \
	's/m\.has_vote = m\.has_vote_directory = q->raft\.voted\.id >= 0;/m.has_vote = m.has_vote_directory = false;/'
mutant term_is_not_read controller/server/quorum/quorum.c 's/f\.term = m->term;/f.term = 0;/'
mutant vote_is_not_synced controller/server/mlog/quorum_state.c \
	's/e = f->file->ops->sync\(f->file\);/e = ERR_OK;/'
by unit/controller/mlog_test
mutant vote_has_one_slot controller/server/mlog/quorum_state.c 's/f->writes % 2/0/'
mutant told_before_it_is_on_disk controller/server/quorum/quorum.c \
	's/(static void send_all.*?)o->after <= q->raft\.persisted/$1o->after <= INT64_MAX - 1/s'
by unit/controller/mlog_test
mutant installed_snapshot_is_not_synced controller/server/mlog/mlog.c \
	's/enum err e = l->incoming->ops->sync\(l->incoming\);/enum err e = ERR_OK;/'
mutant metadata_file_name_is_not_synced controller/server/mlog/mlog.c \
	's/return l->env->files->sync_dir\(l->env, l->options\.dir\);/return ERR_OK;/'
by scene/a_leader_without_a_majority_grants_nothing
mutant cut_is_not_carried_out controller/server/mlog/mlog.c \
	's/e = mlog_cut\(l->env, l->options\.dir, r->work\.cut, /e = mlog_cut(l->env, l->options.dir, r->end, /'
mutant starts_with_who_is_there controller/server/quorum/quorum_boot.c \
	's/\t\tif \(!is_complete\)\n\t\t\tbreak;\n/\t\tif (!is_complete) {\n\t\t\tis_complete = true;\n\t\t\tcontinue;\n\t\t}\n/'
mutant a_new_disk_is_the_old_voter controller/server/mlog/meta_dir.c \
	's/uuid_text\(prng_uuid\(&env->prng\), out->directory_id\);/uuid_text((struct uuid){ .b = { 1, (uint8_t)node_id } }, out->directory_id);/'
mutant hello_to_one_voter_alone controller/core/raft/raft_voters.c \
	's/\(struct raft_voter\)\{ \.id = -1 \}\);/r->voters.set.v[0]);/'
by scene/the_vote_of_the_living_is_not_taken
mutant votes_of_the_living_are_taken controller/core/raft/raft_voters.c \
	's/return n > set->n \/ 2;/return n >= 0;/'

# ---- transactions
. tests/sim/mutants/mutants_txn.sh
. tests/sim/mutants/mutants_full_disks.sh

# ---- compaction
. tests/sim/mutants/mutants_compact.sh
. tests/sim/mutants/mutants_history.sh

# ---- restored brokers
. tests/sim/mutants/mutants_restore.sh

# ---- the balancer
. tests/sim/mutants/mutants_balancer.sh

# ---- committed offsets
. tests/sim/mutants/mutants_offsets.sh

# ---- clocks, and files that differ
. tests/sim/mutants/mutants_clocks.sh

# ---- Fetch responses
. tests/sim/mutants/mutants_fetch.sh
. tests/sim/mutants/mutants_streams.sh

. tests/sim/mutants/mutants_trash.sh
. tests/sim/mutants/mutants_tier.sh
. tests/sim/mutants/mutants_mirror.sh
. tests/sim/mutants/mutants_share.sh

# ---- what flush.ack=fsync promises
. tests/sim/mutants/mutants_journal.sh
by scene/all_lose_their_power
mutant a_flush_is_skipped broker/log/flush.c \
	's/f->err = f->files\[i\]->ops->sync\(f->files\[i\]\);/f->err = ERR_OK;/'
mutant a_leader_counts_what_is_not_flushed broker/shard/partition/flushing.c \
	's/\? plog_durable_end\(p->log\)/? plog_end(p->log)/'
by scene/a_slow_disk_is_waited_for
mutant a_follower_asks_on_before_its_flush broker/shard/replication/follow_request.c \
	's/if \(!is_stored\(f\)\)/if (false \&\& !is_stored(f))/'
by unit/log/flush_test
mutant what_came_during_a_flush_counts_with_it broker/log/flush.c \
	's/i64_max\(l->recovery_point, f->upto\)/i64_max(l->recovery_point, l->end)/'
by scene/each_record_begins_a_segment
mutant the_flush_of_another_file_counts broker/log/flush.c \
	's/pin\(f, s->file\)/pin(f, l->v[first].file)/'
by scene/no_batch_overtakes_one_that_went_into_the_dark
mutant a_power_failure_closes_connections broker/shard/replication/succession.c \
	's/handover_doubt\(.*?\);/(void)0;/'

# ---- sparse fetches
by scene/a_partition_that_was_passed_over_is_fetched_when_it_stirs
mutant a_stir_wakes_nobody broker/shard/serve/read_watch.c 's/if \(why != READ_NEWS\)/if (false)/'
mutant a_fetch_misses_what_it_set_off broker/shard/serve/read_watch.c 's/if \(has_missed\(op\)\)/if (false)/'

# ---- scrubbing
by unit/log/scrub_test
mutant a_rotten_copy_mends broker/log/check/repair.c 's/if \(!batch_crc_ok\(&b\)\)/if (false)/'
by unit/log/scrub_test
mutant a_copy_of_another_history_mends broker/log/check/repair.c \
	's/ == b->leader_epoch\) &&\n\t       \(!must/ != -1) \&\&\n\t       (!must/'
by unit/log/scrub_test
mutant a_copy_with_gaps_mends broker/log/check/repair.c \
	's/return r->is_dense \|\| \(!is_clean.*/return is_clean \&\& false;/'

# ---- what rare seeds and clients of others have shown
by scene/a_diverged_log_ends_at_the_leaders_start
mutant an_uncompared_tail_stays broker/shard/replication/reconcile.c \
	's/return leader_start == r->log_end &&/return false &&/'
by scene/late_metadata_hides_no_diverged_log
mutant a_follower_trusts_its_late_metadata broker/shard/replication/reconcile.c \
	's/\(is_ineligible \|\|/((is_ineligible \&\& false) ||/'
by scene/a_slow_scrub_is_overtaken_by_compaction
mutant compacted_is_rotten broker/shard/tasks/scrub_run.c 's/ \|\| is_outdated\(r\)//'
by e2e/compaction.py:stop_no_reader
mutant consumers_get_bare_headers broker/log/read.c 's/\? BARE_MAX :/? 0 :/'
by unit/api/client_test
mutant a_starting_broker_denies_its_cluster broker/client/client.c \
	's/ \|\| q->head.api_version >= 5//'
