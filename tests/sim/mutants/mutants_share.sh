# shellcheck shell=sh disable=SC2016
# mutants_share.sh: Kafka's races of share groups, and broken safety rules; mutants_list.sh reads this file.
deliveries=broker/core/share/deliveries.c

# KAFKA-19476
by scene/the_log_start_passes_a_write_that_fails
mutant a_rollback_undoes_the_log_start $deliveries \
	's/(\tif \(d->log_start > deliveries_start\(d\)\)\n[^\n]*\n)(.*?d->log_start = log_start;\n)/$2$1/s'
by scene/a_lock_expires_during_a_write_that_fails
mutant a_rollback_leaves_a_lock_without_expiry $deliveries \
	's/MARK\(a_share_acknowledgement_is_rolled_back\)/r->expiry_ms = INT64_MAX/'
by scene/a_lock_expires_during_a_write_that_succeeds
mutant an_expiry_revives_an_accepted_record $deliveries \
	's/ && r->ack_phase == ACK_PHASE_NONE &&\s+r->expiry_ms <= now_ms/ && r->expiry_ms <= now_ms/'
# KAFKA-18129, KAFKA-20505
by scene/a_waiting_fetch_gets_a_released_record
mutant the_end_of_a_write_wakes_no_fetch broker/share/leader_state.c \
	's/(l->is_busy = false;\n\t)(leader_mark_due\(l\);)/$1if (op->verb != SHARE_STATE_WRITE || l->stage != STAGE_READY) $2/'
# KAFKA-20034
by scene/a_reset_shows_in_the_lag
mutant a_reset_leaves_the_lag_unknown broker/api/weir/share_positions.c \
	's/to->start_offset = op->start_offset;/to->start_offset = op->leader_epoch < 0 ? -1 : op->start_offset;/'

by scene/an_accept_is_confirmed_when_it_is_committed
mutant an_accept_is_confirmed_before_it_is_committed broker/coord/share/states.c \
	's/(\t\twrite_update\(e, &change\);\n)/$1\tif (op->verb == SHARE_STATE_WRITE)\n\t\ton_late(&e->write);\n/;
	s/coord_respond\(request, KERR_COORDINATOR_NOT_AVAILABLE\)/coord_respond(request, KERR_NONE)/'
by scene/a_deposed_leader_confirms_nothing
mutant a_stale_leaders_write_is_accepted broker/core/share/stored_state.c \
	's/if \(c->leader_epoch != -1 && c->leader_epoch < now->leader_epoch\)/if (false)/'
by scene/a_deposed_leader_delivers_nothing
mutant a_leader_delivers_without_confirmation broker/share/leader_confirm.c \
	's/return op->n_acquired > 0 &&/return false &&/'
by scene/a_leader_dies_before_its_dead_letter_is_committed
mutant a_record_is_archived_before_its_dead_letter broker/share/dead_letters.c 's/\.acks = -1/.acks = 1/g'
by scene/a_reset_meets_a_loaded_share_partition
mutant a_new_session_gets_the_state_before_a_reset broker/share/leaders.c \
	's/u->check = leader_request_check\(l\);/u->check = 1;/' \
	broker/share/leader.h 's/CHECK_INTERVAL_MS 5000/CHECK_INTERVAL_MS 60000/'
by unit/share/leaders_test
mutant a_clean_election_rewinds_a_share_group broker/share/leader_state.c \
	's/ && now->loss_epoch > known_epoch//'
by scene/a_renewed_lock_outlasts_the_first
mutant a_renewal_extends_no_lock $deliveries 's/r->expiry_ms = now_ms \+ d->rules\.lock_ms;//'
by scene/the_last_delivery_ends_in_a_dead_letter
mutant deliveries_exceed_the_limit $deliveries \
	's/r->delivery_count >= d->rules\.deliveries_max;/r->delivery_count > d->rules.deliveries_max;/'
mutant a_share_group_gets_aborted_records broker/share/leader_read.c \
	's/return !s->leader->conf\.is_read_committed \|\|/return true ||/'
