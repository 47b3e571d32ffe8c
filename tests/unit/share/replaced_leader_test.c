/* A leader sends records only with proof that it has not been replaced. */
#include "tests/unit/share/leaders_rig.h"

/* Ann fetches offset 1 some time after the last write, and her request waits for the proof. */
static struct request *begin_unconfirmed_fetch(void)
{
	struct request *q;

	begin();
	append(2);
	EXPECT_Z(complete(send_fetch("ann", 1)), "0-0:1");
	EXPECT_Z(complete(send_ack("ann", 0, 0, ACK_ACCEPT)), "");
	pass(1);
	q = send_fetch("ann", 1);
	EXPECT(q->op.must_confirm);
	q->is_done = false;
	q->call.verb = SHARE_CONFIRM;
	share_call_send(&q->call);
	EXPECT_Z(show(q), "waits");
	return q;
}

TEST(records_are_sent_after_a_write_proves_leadership)
{
	EXPECT_Z(complete(begin_unconfirmed_fetch()), "1-1:1");
	end();
}

TEST(a_replaced_leader_sends_no_record)
{
	struct request *q = begin_unconfirmed_fetch();

	finish_op(KERR_FENCED_LEADER_EPOCH);
	EXPECT_Z(show(q), "NOT_LEADER_OR_FOLLOWER");
	EXPECT_EQ(q->op.n_spans, 0);
	end();
}

TEST(records_that_were_never_sent_use_up_no_delivery)
{
	struct request *q = begin_unconfirmed_fetch();

	pass(LOCK_MS + 1);
	finish_op(KERR_COORDINATOR_NOT_AVAILABLE);
	EXPECT_Z(show(q), "");
	pass(100);
	EXPECT_Z(complete(send_fetch("ann", 1)), "1-1:1");
	end();
}

TEST(acknowledgements_and_new_records_need_no_further_write)
{
	struct request *q;

	begin();
	append(2);
	EXPECT_Z(complete(send_fetch("ann", 1)), "0-0:1");
	pass(1);
	EXPECT_Z(complete(send_ack("ann", 0, 0, ACK_ACCEPT)), "");
	q = send_fetch("ann", 1);
	EXPECT_Z(complete(q), "1-1:1");
	EXPECT(!q->op.must_confirm);
	pass(1);
	q = send_fetch("ann", 1);
	append(1);
	EXPECT_Z(complete(q), "2-2:1");
	EXPECT(!q->op.must_confirm);
	end();
}
