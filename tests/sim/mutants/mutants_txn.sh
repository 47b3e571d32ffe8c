# mutants_txn.sh: known bugs of transactions; mutants_list.sh reads this file.
mutant late_batches_open_transactions_KAFKA_14402 broker/shard/serve/txn_verify.c \
	's/return p->shard->txn_verifier && /return false && /'
by unit/core/txn_test
mutant any_epoch_may_commit_KAFKA_9600 broker/core/txn/txn.c \
	's/return who->epoch == t->now\.epoch \? KERR_NONE/return who->epoch <= t->now.epoch ? KERR_NONE/'
mutant a_marker_is_given_up_KAFKA_9749 broker/coord/txn/markers.c \
	's/else if \(end->txn\)/else if (end->txn \&\& e != KERR_NOT_ENOUGH_REPLICAS)/'
by scene/the_coordinator_has_no_room_at_every_step
mutant an_end_is_noted_once_KAFKA_9777 broker/coord/txn/txns.c \
	's/(e != KERR_NONE\)\n)\t\ttimer_after_ms\(t->at->env, &w->again, AGAIN_MS\);/$1\t\t;/'
by e2e/transactions.py:cannot_prove
mutant epochs_of_failed_writes_KAFKA_9666 broker/coord/txn/txns.c \
	's/if \(e == KERR_NONE\)(\n\t\ttxn_take)/if (true)$1/'
by unit/core/txn_test
mutant a_timeout_leaves_the_epoch_KAFKA_6119 broker/core/txn/txn.c \
	's/(a\.verdict = TXN_FENCE;\n)\ta\.next\.epoch\+\+;\n/$1/'
by unit/core/producer_test
mutant producers_expire_in_a_transaction_KAFKA_9144 broker/core/partition/producer.c \
	's/return e->txn_first_offset >= 0 \|\| e->last/return e->last/'
by unit/core/producer_test
mutant what_was_cut_is_open_still_KAFKA_12153 broker/core/partition/producer.c \
	's/if \(open >= 0 && \(goes \|\| e->txn_first_offset < 0\)\)/if (false)/'
mutant committed_readers_see_it_all_KAFKA_9807 broker/shard/serve/read_watch.c \
	's/c->committed_only \? partition_last_stable\(p\)/c->committed_only ? p->replica.high_watermark/'
by unit/core/txn_test
mutant epochs_run_over_KAFKA_18660 broker/core/txn/txn.c \
	's/(bool runs_out = ).*?;/$1false;/'
mutant a_marker_again_is_refused_KAFKA_19999 broker/shard/serve/txn_marker.c \
	's/bool is_again = .*?;/bool is_again = false;/' broker/coord/txn/markers.c \
	's/if \(e == KERR_INVALID_PRODUCER_EPOCH\) \{/if (false) {/'
by scene/the_next_coordinator_ends_what_a_dead_client_left
mutant what_is_open_is_forgotten_Redpanda_6018 broker/coord/txn/txns.c \
	's/(if \(v\[i\]->core\.now\.state == TXN_ONGOING\)\n).*?;/$1\t\t\t;/'
by e2e/transactions.py:a_late_marker
mutant a_late_marker_ends_the_next_Redpanda_3232 broker/shard/serve/txn_marker.c \
	's/if \(c->producer_epoch < e->epoch \|\|/if (false ||/'
by e2e/transactions.py:who_takes_over
mutant undecided_offsets_are_told_Redpanda_9571 broker/coord/group/offsets.c \
	's/if \(a->wants_stable && g && /if (false \&\& g \&\& /'
by scene/a_decision_that_was_read_back_is_lost
mutant decided_before_it_is_committed broker/coord/coord.c \
	's/c->load_end < 0 \|\|\n\s+c->p->replica\.high_watermark < c->load_end/c->load_end < 0/'
by schedule/an_open_transaction_outlasts_an_unverified_coordinator
mutant a_transaction_with_its_own_epoch_is_ambiguous broker/core/txn/txn_history.c 's/ && !is_identified//'
