# shellcheck shell=sh disable=SC2016
# mutants_trash.sh: bugs of the trash; mutants_list.sh reads this file.
by scene/a_replica_whose_trash_was_purged_does_not_lead
mutant an_empty_replica_leads_an_undeleted_topic controller/core/ctl_topic.c \
	's/(bool has_holders = )holders && holders->n_id > 0;/$1false;/'
by scene/a_deleted_topic_outlives_restarts
mutant a_start_empties_the_trash broker/log/format/logdir.c \
	's/!may_have_manifest\(env, dir, names\.v\[i\]\)/(may_have_manifest(env, dir, names.v[i]) || true)/'
by e2e/cli_deletes.py:a_terminal_is_asked
mutant a_short_retention_is_set_without_asking controller/cli/cmd/cmd_configs.c \
	's/code = confirm\(cli, "delete records of", name, NULL\);/code = CLI_OK;/'
by scene/the_power_fails_after_a_trim
mutant a_follower_reports_a_start_that_is_not_durable broker/shard/partition/durable_start.c \
	's/d->offset = i64_min\(d->offset, start\)/d->offset = start/'
by scene/a_trim_meets_a_clean_marker_that_cannot_be_removed
mutant a_start_marker_is_written_under_a_clean_marker broker/shard/partition/durable_start.c \
	's/space_admits_append\(c->p\)/true/'
by schedule/a_trim_before_the_first_flush
mutant a_trim_leaves_the_topic_id_unsynced broker/log/start_marker.c 's/return l->is_unnamed;/return false;/'
