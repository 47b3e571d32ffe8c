# shellcheck shell=sh disable=SC2016
# mutants_journal.sh: bugs of the write-ahead journal; mutants_list.sh reads this file.
by scene/the_journal_restores_what_the_power_took
mutant the_journal_is_not_replayed broker/shard/dirs/dirs_open.c \
	's/journal_recover\(env, dir->path\)/journal_remove(env, dir->path)/'
by scene/power_fails_at_each_step_of_three_laps
mutant the_journal_is_not_synced broker/log/journal/journal.c \
	's/!e && written && /!e \&\& !written \&\& /'
by unit/log/journal_test
mutant journal_space_is_reused_early broker/log/journal/journal.c \
	's/atomic_load\(&j->pins\[lap % 2\]\) > 0/false/'
by scene/a_new_topic_gets_no_journal_entries_of_the_old_one
mutant a_stale_journal_entry_is_replayed broker/log/journal/journal_replay.c \
	's/if \(!is_current\)/if (false)/'
by unit/log/journal_test
mutant a_truncation_keeps_its_journal_id broker/log/journal/log_journal.c \
	's/\(e = plog_remove_journal_id\(l->home.env, l->dir\)\)/false/'
by unit/log/journal_test
mutant a_journal_id_is_revoked_before_the_sync broker/log/journal/log_journal.c \
	's/!plog_pins_journal\(l\) \|\| !s->dirty/true/'
by scene/power_fails_at_each_step_of_a_replay
mutant a_replayed_segment_is_not_synced broker/log/journal/journal_replay.c \
	's/return e \? e : segment->ops->sync\(segment\);/return e;/'
by scene/power_fails_at_each_step_of_three_laps
mutant a_journal_entry_is_unpinned_before_its_segment_is_synced broker/log/journal/log_journal.c \
	's/l->recovery_point\); \/\* a flush may/INT64_MAX); \/* a flush may/'
by scene/a_record_with_acks_1_is_in_its_segment
mutant acks_1_leaves_its_record_in_the_buffer broker/shard/serve/append.c \
	's/flushing_stop_buffering\(p\)/false/'
by scene/an_idle_log_writes_its_buffer
mutant an_idle_log_keeps_its_buffer broker/shard/partition/flushing.c \
	's/&p->buffer_timer, BUFFER_MS/\&p->buffer_timer, 100 * BUFFER_MS/'
by unit/log/journal_test
mutant a_full_disk_drops_the_buffer broker/log/journal/buffered_file.c \
	's/if \(e\)/if (e == ERR_IO)/'
