# shellcheck shell=sh disable=SC2016
# mutants_tier.sh: bugs of tiered storage; mutants_list.sh reads this file.  A comment names the
# report whose effect a mutant reproduces in this design.
tier_plan=broker/core/tier/tier_plan.c

by scene/retention_by_size_counts_each_record_once # KAFKA-20732
mutant retention_counts_both_tiers $tier_plan 's/count_local_bytes\(f, counted\)/count_local_bytes(f, 0)/'
by scene/retention_by_size_counts_each_record_once # KAFKA-17062
mutant retention_counts_an_unfinished_upload $tier_plan \
	's/(int64_t bytes = r->bytes)/$1 + (r->upload_id ? count_local_bytes(f, counted) : 0)/'
by scene/retention_by_size_counts_each_record_once # KAFKA-15479
mutant retention_subtracts_a_segment_twice $tier_plan 's/bytes -= segment.bytes;/bytes -= 2 * segment.bytes;/'
by scene/retention_by_size_counts_each_record_once # KAFKA-16890
mutant retention_takes_the_start_from_another_segment $tier_plan 's/start = segment.end;/start = r->end;/'
by scene/retention_frees_the_disks_during_an_outage # KAFKA-19952
mutant retention_waits_for_an_upload $tier_plan 's/s->is_tail_due && i < l->n/false/'
by scene/remote_records_outlive_a_move_and_a_restart # KAFKA-15351
mutant the_log_start_is_the_local_start broker/shard/partition/remote_range.c 's/remote->n_segments > 0 \?/false ?/'
by scene/a_trim_overtakes_a_download # KAFKA-16511
mutant former_segments_are_never_deleted $tier_plan 's/if \(s->needed_from == 0\)/if (true)/'
by scene/a_new_replica_needs_no_store # Aiven's plugin 562, 596
mutant uploaded_segments_stay_on_the_disk broker/shard/tier/local_retention.c \
	's/\treturn resolve_limits\(p\);/\treturn no_limits;/'
by scene/a_trim_overtakes_a_download # Redpanda 8959
mutant the_newest_index_stays_outdated $tier_plan 's/hash_number\(0, f->remote->start\)/0/'
by scene/a_leader_dies_after_each_put # Redpanda 9072
mutant a_new_upload_forgets_the_unfinished_one controller/core/ctl_tier.c \
	's/abandon_upload\(c\);(\s+c->to.upload_id = \()/$1/'
by scene/a_deposed_leader_resumes_a_forgotten_upload # Redpanda 9072
mutant an_upload_has_no_deadline broker/shard/tier/upload_job.c 's/> u->deadline_ms/== -1/' \
	broker/shard/tier/task_transfer.c 's/is_cancelled, true/is_cancelled, false/'
by scene/a_trim_overtakes_a_download # Redpanda 15312
mutant garbage_is_deleted_before_it_is_due $tier_plan 's/g.due_ms > f->wall_ms/false/'
by scene/tiering_resumes_at_the_start_of_the_followers # Redpanda's manual: gaps after off and on
mutant tiering_resumes_below_a_followers_start $tier_plan 's/f->local.isr_start/0/'

by scene/an_outage_of_the_store_loses_and_skips_nothing
mutant a_failed_download_is_out_of_range broker/shard/serve/read.c \
	's/KERR_KAFKA_STORAGE_ERROR(;\s+op->is_remote)/KERR_OFFSET_OUT_OF_RANGE$1/'
by scene/an_outage_of_the_store_loses_and_skips_nothing
mutant local_retention_does_not_wait_for_the_upload broker/shard/tier/local_retention.c \
	's/i64_min\(committed, remote->end\)/committed/'
by scene/aborted_records_stay_hidden_in_the_store
mutant an_index_lacks_its_aborted_transactions broker/shard/tier/upload.c 's/copy_aborted\(u, &p->aborted\);//'
by scene/an_unclean_leader_continues_the_remote_log
mutant a_diverged_log_continues_the_remote_log broker/shard/tier/local_log.c 's/return own == uploaded/return true/'
by scene/an_unclean_leader_starts_above_the_remote_log
mutant an_older_log_leads_above_the_remote_log broker/shard/tier/local_log.c 's/p->epochs.n == 0 \|\|/true ||/'
by scene/an_empty_follower_starts_above_an_unclean_leader
mutant an_empty_follower_joins_above_the_leaders_start broker/shard/replication/reconcile.c \
	's/return follower_epoch < 0 &&/return false \&\& follower_epoch < 0 \&\&/'
by scene/a_producer_outlives_its_local_records
mutant local_retention_writes_no_producer_snapshot broker/shard/tasks/retention.c \
	's/plog_set_config\(log, &r->expiry.allowed\);//'
