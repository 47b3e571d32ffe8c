# shellcheck shell=sh
# mutants_streams.sh: bugs of streamed replication and of notices; mutants_list.sh reads this file.
by scene/a_stream_response_for_an_earlier_token_is_ignored
mutant a_leader_counts_a_stale_token broker/shard/replication/stream.c 's/m->token != sent->token/false/'
by scene/a_follower_refuses_a_stale_token_or_a_gap
mutant a_follower_accepts_a_stale_token broker/shard/replication/follow.c \
	's/in->token != p->follow\.stream_token/false/'
by scene/a_compacted_follower_refuses_a_stale_token_or_a_gap
mutant a_follower_accepts_a_streamed_gap broker/shard/replication/follow.c \
	's/in->base_offset > p->replica\.log_end/false/'
by scene/flush_ack_fsync_ends_streaming
mutant a_synced_follower_offers_a_token broker/shard/replication/follow.c \
	's/!f->is_synced && (?=p->shard->broker->conf->streams_replicas)//'
by scene/a_large_batch_wakes_a_sparse_follower
mutant a_paused_stream_sends_no_notice broker/shard/replication/stream_member.c \
	's/m->p->subscribers\[READER_FOLLOWER\] \|= m->fetched_on;//'
by scene/delete_records_reaches_streamed_sparse_followers
mutant a_stream_hides_the_log_start broker/shard/partition_listeners.c \
	's/\.range_changed = stream_pause_partition,//'
by scene/a_stream_brings_the_watermark_to_idle_followers
mutant a_stream_hides_the_watermark broker/shard/partition/partition_step.c 's/stream_note_commit\(p\);//'
by scene/a_watermark_shares_the_request_of_another_partition
mutant a_watermark_always_travels_alone broker/shard/replication/stream.c 's/stream_add_due_commits\(t, now_us\);//'
by scene/a_sparse_consumer_is_woken_from_every_shard
mutant a_commit_wakes_no_sparse_consumer broker/shard/serve/read_watch.c \
	's/why == READ_MOVED \|\| why == READ_LOST/why == READ_LOST/'
