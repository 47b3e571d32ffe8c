/* health.c - faults that last long enough for rule 92, which those of a drawn run seldom do. */
#include "tests/sim/scenes/lib/stage.h"

#define FAULT_MS 14000

static void open_with_clients(struct stage *s, const struct staging *how)
{
	open_stage(s, how);
	(void)producer_new(
		s->cluster, "producer",
		&(struct producer_options){ .n_batches = 40, .acks = ALL, .pause_us = 200000 });
	(void)consumer_new(s->cluster, "consumer");
	pass_ms(s, 500);
	expect(s, health_watch_judge(s->cluster, SERVICE_WRITES) == GRADE_OK, "writes are ok");
}

static void expect_writes_after_fault(struct stage *s, enum grade grade)
{
	pass_ms(s, FAULT_MS);
	expect(s, health_watch_judge(s->cluster, SERVICE_WRITES) == grade, grade_text(grade));
}

/* The follower stays in the ISR and keeps its session, so the metadata looks perfect. */
static void play_cut_follower(struct stage *s)
{
	open_with_clients(s, &(struct staging){ 0 });
	cut_off(s, X, Z);
	expect_writes_after_fault(s, GRADE_CRITICAL);
	expect_isr(s, "XYZ");
	mend_all(s);
	health_watch_await_all_clear(s->cluster);
}

static void play_silent_brokers(struct stage *s)
{
	open_with_clients(s, &(struct staging){ .session_ms = 60000 });
	for (int broker = X; broker <= Z; broker++)
		pause_node(s, broker);
	expect_writes_after_fault(s, GRADE_UNKNOWN);
	for (int broker = X; broker <= Z; broker++)
		resume_node(s, broker);
	health_watch_await_all_clear(s->cluster);
}

static void play_full_disks(struct stage *s)
{
	open_with_clients(s, &(struct staging){ 0 });
	for (int broker = X; broker <= Z; broker++)
		fill_disk(s, broker);
	expect_writes_after_fault(s, GRADE_CRITICAL);
	expect(s, health_watch_judge(s->cluster, SERVICE_COMMITS) == GRADE_UNKNOWN,
	       "no commit to be promised without a free block");
	for (int broker = X; broker <= Z; broker++)
		mend_disk(s, broker);
	health_watch_await_all_clear(s->cluster);
}

const struct scene health_scenes[] = {
	{ "health_sees_writes_wait_for_a_follower", play_cut_follower },
	{ "health_is_unknown_while_brokers_are_silent", play_silent_brokers },
	{ "health_follows_full_disks", play_full_disks },
	{ NULL, NULL },
};
