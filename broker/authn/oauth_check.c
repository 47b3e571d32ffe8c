/* oauth_check.c - see oauth_check.h. */
#include "broker/authn/oauth_check.h"

static void work(struct job *j)
{
	struct oauth_check *t = CONTAINER_OF(j, struct oauth_check, job);

	t->why = jwt_read(t->token, &t->jwt);
	if (!t->why)
		t->why = t->keys ? jwt_check(&t->jwt, t->keys) : JWT_NO_KEY;
	if (!t->why)
		t->why = oauth_check_claims(t->conf, t->jwt.claims, t->now_ms, &t->is);
}

static void check(struct call *c)
{
	struct oauth_check *t = CONTAINER_OF(c, struct oauth_check, call);

	t->keys = oauth_keys_get(t->shelf);
	t->now_ms = env_wall_ms(c->to->env);
	env_submit(c->to->env, &t->job);
}

static void wake(struct oauth_wait *w, bool is_fresh)
{
	struct oauth_check *t = CONTAINER_OF(w, struct oauth_check, wait);

	t->has_waited = true;
	t->is_unsure = !is_fresh;
	if (is_fresh)
		check(&t->call);
	else
		call_return(&t->call);
}

static void worked(struct job *j)
{
	struct oauth_check *t = CONTAINER_OF(j, struct oauth_check, job);

	jwks_put(t->keys);
	if (t->why)
		jwt_fini(&t->jwt);
	if (t->why != JWT_NO_KEY || t->has_waited)
		call_return(&t->call);
	else if (!oauth_keys_wait(t->shelf, &t->wait))
		wake(&t->wait, false);
}

static void returned(struct call *c)
{
	struct oauth_check *t = CONTAINER_OF(c, struct oauth_check, call);

	t->done(t);
}

void oauth_check_begin(struct oauth_check *t, const struct req *q)
{
	const struct broker *b = q->shard->broker;

	t->shelf = b->oauth_keys[q->client->listener];
	t->job = (struct job){ .work = work, .done = worked };
	t->wait = (struct oauth_wait){ .bytes = q->frame->len, .wake = wake };
	t->call = (struct call){
		.from = q->shard, .to = b->shards[0], .work = check, .done = returned
	};
	call_send(&t->call);
}

void oauth_check_end(struct oauth_check *t)
{
	jwt_fini(&t->jwt);
}
