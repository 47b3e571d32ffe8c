#include "tests/story/grpworld.h"

#include <stdarg.h>
#include <stdio.h>

#include "tests/lib/test.h"

enum { SESSION_MS = 10000, REBALANCE_MS = 30000, BEAT_MS = 3000 };

static const struct classic_rules rules = { .session_min_ms = 6000,
					    .session_max_ms = 1800000,
					    .size_max = GRP_MEMBERS };

void grp_init(struct grp_world *w, struct text *tale)
{
	*w = (struct grp_world){ .tale = tale, .n_partitions = 3 };
	classic_init(&w->group, STR("g"), &rules, 1);
	for (int i = 0; i < GRP_MEMBERS; i++) {
		w->members[i].name = (char)('A' + i);
		snprintf(w->members[i].topics, sizeof(w->members[i].topics), "t");
	}
}

struct grp_member *grp_member(struct grp_world *w, char name)
{
	return name >= 'A' && name < 'A' + GRP_MEMBERS ? &w->members[name - 'A'] : NULL;
}

static void say(struct grp_world *w, const char *fmt, ...) printf_like(2, 3);

static void say(struct grp_world *w, const char *fmt, ...)
{
	char line[200];
	va_list args;

	va_start(args, fmt);
	vsnprintf(line, sizeof(line), fmt, args);
	va_end(args);
	text_printf(w->tale, "[%6lld] %s\n", (long long)w->now_ms, line);
}

/* ---- what the group answers ----------------------------------------------------------------- */

static void joined(struct grp_world *w, struct grp_member *m)
{
	const struct classic_join *j = &m->join;
	char others[2 * GRP_MEMBERS + 1] = "";
	size_t n = 0;

	if (j->error == KERR_MEMBER_ID_REQUIRED) {
		snprintf(m->id, sizeof(m->id), "%.*s", (int)j->new_id.n, j->new_id.at);
		return;
	}
	if (j->error != KERR_NONE) {
		if (m->is_alive)
			say(w, "%c is not let in: %s", m->name, kerr_name(j->error));
		return;
	}
	snprintf(m->id, sizeof(m->id), "%.*s", (int)j->member->id.n, j->member->id.at);
	m->generation = w->group.generation;
	m->leads = w->group.leader == j->member && !j->skip_assignment;
	LIST_FOR (o, &w->group.members, struct classic_member, node) {
		others[n++] = ' ';
		others[n++] = o->id.at[0]; /* ids begin with the member's name */
	}
	if (m->is_alive)
		say(w, "%c is in generation %d%s%s", m->name, m->generation,
		    m->leads ? " and leads" : "", m->leads ? others : "");
}

/* It goes on behind what is committed of what is new to it. */
static void synced(struct grp_world *w, struct grp_member *m)
{
	const struct classic_sync *s = &m->sync;
	char had[GRP_PARTITIONS + 1];

	if (!m->is_alive)
		return;
	if (s->error != KERR_NONE) {
		say(w, "%c gets no partitions: %s", m->name, kerr_name(s->error));
		return;
	}
	memcpy(had, m->parts, sizeof(had));
	snprintf(m->parts, sizeof(m->parts), "%.*s", (int)s->member->assignment.n,
		 s->member->assignment.at);
	for (const char *p = m->parts; *p; p++)
		if (!strchr(had, *p))
			m->at[*p - '0'] = w->committed[*p - '0'];
	say(w, "%c has %s%s", m->name, m->parts[0] ? "partitions " : "nothing to read", m->parts);
}

static enum kerr step(struct grp_world *w, struct classic_event ev)
{
	struct classic_effects fx;

	classic_effects_init(&fx);
	ev.now_ms = ev.wall_ms = w->now_ms;
	classic_step(&w->group, &ev, &fx);
	if (fx.cause)
		say(w, "a rebalance begins: %s", fx.cause);
	LIST_FOR (j, &fx.joined, struct classic_join, node)
		joined(w, CONTAINER_OF(j, struct grp_member, join));
	LIST_FOR (s, &fx.synced, struct classic_sync, node)
		synced(w, CONTAINER_OF(s, struct grp_member, sync));
	if (fx.store)
		(void)step(w, (struct classic_event){ .kind = CLASSIC_EV_STORED,
						      .stored = { fx.store, KERR_NONE } });
	return fx.error;
}

void grp_fini(struct grp_world *w)
{
	struct classic_effects fx;

	classic_effects_init(&fx);
	classic_close(&w->group, KERR_NOT_COORDINATOR, &fx);
}

/* ---- what members do ------------------------------------------------------------------------ */

static void ask_to_join(struct grp_world *w, struct grp_member *m)
{
	char id[16];

	snprintf(id, sizeof(id), "%c%d", m->name, ++w->n_ids);
	m->protocol = (struct classic_protocol){ STR("range"), str_of(m->topics) };
	m->join = (struct classic_join){ .member_id = str_of(m->id),
					 .instance = m->instance[0] ? str_of(m->instance)
								    : (struct str){ 0 },
					 .protocol_type = STR("consumer"),
					 .client_id = STR("c"),
					 .client_host = STR("/h"),
					 .protocols = &m->protocol,
					 .n_protocols = 1,
					 .session_ms = SESSION_MS,
					 .rebalance_ms = REBALANCE_MS,
					 .returns = true,
					 .knows_skip = true,
					 .new_id = str_of(id) };
	(void)step(w, (struct classic_event){ .kind = CLASSIC_EV_JOIN, .join = &m->join });
}

/* A dynamic member is told its id first, and comes again with it (KIP-394). */
void grp_join(struct grp_world *w, struct grp_member *m)
{
	m->is_alive = true;
	ask_to_join(w, m);
	if (m->join.error == KERR_MEMBER_ID_REQUIRED)
		ask_to_join(w, m);
}

/* Ranges: the first members have one more if they do not come out even. */
static int32_t assign(struct grp_world *w, struct grp_member *m)
{
	int n = classic_size(&w->group), i = 0, p = 0;

	LIST_FOR (to, &w->group.members, struct classic_member, node) {
		int n_parts = w->n_partitions / n + (i < w->n_partitions % n), k = 0;

		for (; k < n_parts; k++)
			m->texts[i][k] = (char)('0' + p++);
		m->texts[i][k] = '\0';
		m->assignments[i] = (struct classic_assignment){ to->id, str_of(m->texts[i]) };
		i++;
	}
	return n;
}

void grp_sync(struct grp_world *w, struct grp_member *m)
{
	m->sync = (struct classic_sync){ .member_id = str_of(m->id),
					 .generation = m->generation,
					 .assignments = m->assignments };
	if (m->leads)
		m->sync.n_assignments = assign(w, m);
	(void)step(w, (struct classic_event){ .kind = CLASSIC_EV_SYNC, .sync = &m->sync });
}

static enum kerr ask(struct grp_world *w, enum classic_event_kind kind, const struct grp_member *m)
{
	return step(w, (struct classic_event){
			       .kind = kind,
			       .member = { .id = str_of(m->id), .generation = m->generation } });
}

void grp_beat(struct grp_world *w, struct grp_member *m)
{
	enum kerr e = ask(w, CLASSIC_EV_HEARTBEAT, m);

	say(w, "%c is told: %s", m->name, e == KERR_NONE ? "all is well" : kerr_name(e));
}

void grp_leave(struct grp_world *w, struct grp_member *m)
{
	m->is_alive = false;
	EXPECT_EQ(ask(w, CLASSIC_EV_LEAVE, m), KERR_NONE);
	m->id[0] = m->parts[0] = '\0';
}

void grp_pass(struct grp_world *w, int64_t ms)
{
	int64_t end = w->now_ms + ms;

	while (w->now_ms < end) {
		w->now_ms = i64_min(end, w->now_ms + BEAT_MS);
		for (int i = 0; i < GRP_MEMBERS; i++)
			if (w->members[i].is_alive)
				(void)ask(w, CLASSIC_EV_HEARTBEAT, &w->members[i]);
		(void)step(w, (struct classic_event){ .kind = CLASSIC_EV_TICK });
	}
}

/* ---- what it is for ------------------------------------------------------------------------- */

void grp_read(struct grp_world *w, struct grp_member *m, int n)
{
	for (const char *p = m->parts; *p; p++) {
		int *at = &m->at[*p - '0'];

		say(w, "%c does the work of %d to %d of partition %c", m->name, *at + 1, *at + n,
		    *p);
		for (int i = 0; i < n && *at < GRP_RECORDS; i++)
			w->n_read[*p - '0'][++*at]++;
	}
}

void grp_commit(struct grp_world *w, struct grp_member *m, int ahead)
{
	enum kerr e = ask(w, CLASSIC_EV_COMMIT, m);

	if (e != KERR_NONE) {
		say(w, "%c may not commit: %s", m->name, kerr_name(e));
		return;
	}
	for (const char *p = m->parts; *p; p++) {
		w->committed[*p - '0'] = m->at[*p - '0'] + ahead;
		say(w, "%c commits partition %c up to %d", m->name, *p, w->committed[*p - '0']);
	}
}

void grp_sum_up(struct grp_world *w)
{
	for (int p = 0; p < w->n_partitions; p++)
		for (int i = 1; i <= w->committed[p]; i++)
			if (w->n_read[p][i] != 1)
				say(w, "record %d of partition %d: %s", i, p,
				    w->n_read[p][i] ? "done twice" : "never done");
}
