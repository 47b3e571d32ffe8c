/* A shard's questions reach whatever controller the broker was given, here the test's own. */
#include "broker/shard/base/ctl.h"

#include "broker/shard/base/shard.h"
#include "common/wire/kerr.h"
#include "tests/lib/test.h"
#include "tests/unit/shard/fake_env.h"

struct rig {
	struct fake_env fake;
	struct broker broker;
	struct shard shard[2];
	struct ctl_line ctl;
	struct ctl_call *asked;
	struct arena arena;
	struct ctl_call call;
	Weir__Request request;
	int n_done;
};

static void take(struct ctl_line *ctl, struct ctl_call *c)
{
	CONTAINER_OF(ctl, struct rig, ctl)->asked = c;
}

static void done(struct ctl_call *c)
{
	struct rig *r = c->arg;

	r->n_done++;
}

/* The second shard asks. */
static void begin(struct rig *r)
{
	*r = (struct rig){ .ctl.ask = take };
	fake_env_init(&r->fake);
	arena_init(&r->arena, 1 << 16);
	r->broker.ctl = &r->ctl;
	r->broker.n_shards = 2;
	for (int i = 0; i < 2; i++) {
		r->broker.shards[i] = &r->shard[i];
		r->shard[i].broker = &r->broker;
		r->shard[i].env = &r->fake.env;
	}
	weir__request__init(&r->request);
	r->call = (struct ctl_call){
		.request = &r->request, .arena = &r->arena, .done = done, .arg = r
	};
	ctl_ask(&r->shard[1], &r->call);
	fake_env_mail(&r->fake);
}

static void end(struct rig *r)
{
	arena_fini(&r->arena);
	fake_env_fini(&r->fake);
}

TEST(an_answer_is_unpacked_in_the_askers_memory)
{
	Weir__Status status = WEIR__STATUS__INIT;
	Weir__Response answer = WEIR__RESPONSE__INIT;
	struct rig r;

	begin(&r);
	EXPECT(r.asked == &r.call);
	EXPECT_EQ(r.n_done, 0);
	status.code = KERR_TOPIC_ALREADY_EXISTS;
	status.message = (char *)(uintptr_t)"it is there";
	answer.status = &status;
	r.call.reply = buf_new(r.fake.env.bufs, weir__response__get_packed_size(&answer));
	r.call.reply->len = (uint32_t)weir__response__pack(&answer, r.call.reply->at);
	call_return(&r.asked->call);
	fake_env_mail(&r.fake);
	EXPECT_EQ(r.n_done, 1);
	EXPECT_EQ(r.call.code, KERR_TOPIC_ALREADY_EXISTS);
	EXPECT(str_eq(r.call.message, STR("it is there")));
	end(&r);
}

TEST(who_gets_no_answer_is_told_why)
{
	struct rig r;

	begin(&r);
	r.asked->code = KERR_NOT_CONTROLLER;
	call_return(&r.asked->call);
	fake_env_mail(&r.fake);
	EXPECT(r.call.response == NULL);
	EXPECT(r.call.message.n > 0);
	end(&r);
}
