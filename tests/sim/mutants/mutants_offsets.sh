# shellcheck shell=sh
# mutants_offsets.sh: faults of committed offsets; mutants_list.sh reads this file.
by scene/an_old_offset_is_hidden_before_it_has_moved
mutant offsets_are_found_by_name broker/core/group/offsets_rekey.c \
	's/return e && uuid_eq\(e->topic_id, t->id\) \? e : NULL;/return e;/'
by scene/a_recreated_topic_inherits_no_offsets
mutant topic_ids_are_not_recorded broker/coord/group/commits.c \
	's/if \(value && !uuid_is_zero\(value->topic_id\)\)/if (false)/'
mutant a_recreated_topic_inherits_offsets broker/core/group/offsets_rekey.c \
	's/return e && uuid_eq\(e->topic_id, t->id\) \? e : NULL;/return e;/; s/!topic \|\| !uuid_eq\(e->topic_id, topic->id\)/!topic \&\& false/'
by scene/offsets_return_with_their_topic_id
mutant a_fetch_overtakes_returning_offsets broker/coord/group/rekey.c 's/ && !g->has_returning//'
by scene/the_later_offset_wins
mutant an_older_transaction_overwrites_an_offset broker/coord/group/commits.c \
	's/have && have->log_end > log_end/have \&\& false/'
by scene/retention_counts_from_the_last_consumer_member
mutant retention_counts_from_the_commit broker/coord/group/consumer_type.c \
	's/\? state_of\(g\)->target_wall_ms :/? g->classic.since_ms :/'
