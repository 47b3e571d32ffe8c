/* quorum_findings.c - health findings among controllers: each sends its own in its hello, so the
 * active one can report for all. */
#include "common/base/arena_pb.h"
#include "common/env/tls.h"
#include "common/meta/health/findings.h"
#include "controller/server/quorum/quorum_priv.h"

#define ARENA_BYTES_MAX ((size_t)16 << 20)

static bool is_of_other_cluster(const struct quorum *q, const struct hello *h)
{
	return q->phase == QUORUM_RUNNING && h->is_member &&
	       !str_eq(q->on->cluster_id(q->arg), str_of(h->cluster_id));
}

/* One that is too old gets no records and no votes: it would drop mirrors or remote logs. */
bool quorum_is_foreign(const struct quorum *q, const struct hello *h)
{
	return h->is_too_old || is_of_other_cluster(q, h) ||
	       (!h->knows_remote_logs && q->on->uses_remote_logs(q->arg));
}

static void report_foreign(const struct quorum *q, const struct hello *h, struct arena *mem,
			   Weir__NodeFindings *all)
{
	if (!is_of_other_cluster(q, h)) {
		findings_add(
			mem, all, CHECK_REGISTRATIONS, GRADE_WARNING,
			"controller %d is refused by controller %d: it is too old for a cluster "
			"that has %s; upgrade it",
			h->self.who.id, q->o->id,
			h->is_too_old ? "a mirror or topics that were mirrored" : "tiered topics");
		return;
	}
	findings_add(mem, all, CHECK_REGISTRATIONS, GRADE_WARNING,
		     "controller %d at %s:%d is refused by controller %d: it belongs to another "
		     "cluster, %s; check its metadata.log.dir and the controllers that it names",
		     h->self.who.id, h->self.addr.host, h->self.addr.port, q->o->id, h->cluster_id);
}

void quorum_check_clusters(const struct quorum *q, struct arena *mem, Weir__NodeFindings *all)
{
	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (p->has_hello && quorum_is_foreign(q, &p->hello))
			report_foreign(q, &p->hello, mem, all);
	LIST_FOR (v, &q->visitors, struct visitor, in_quorum)
		if (quorum_is_foreign(q, &v->hello) && !quorum_at(q, &v->hello.self.addr))
			report_foreign(q, &v->hello, mem, all);
}

/* Two controllers have up to two connections; only the one that was heard last counts. */
static void merge_hello(const struct quorum *q, const struct hello *h, struct arena *mem,
			Weir__NodeFindings *all)
{
	ProtobufCAllocator allocator = arena_pb(mem);

	if (h->findings.n > 0 && h->self.who.id != q->o->id && quorum_heard(q, h->self.who.id) == h)
		findings_merge(
			mem, all,
			weir__node_findings__unpack(&allocator, h->findings.n, h->findings.at));
}

void quorum_merge_findings(const struct quorum *q, struct arena *mem, Weir__NodeFindings *all)
{
	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		merge_hello(q, &p->hello, mem, all);
	LIST_FOR (v, &q->visitors, struct visitor, in_quorum)
		merge_hello(q, &v->hello, mem, all);
}

const char *quorum_get_version(const struct quorum *q, int32_t id)
{
	const struct hello *h = quorum_heard(q, id);

	return h ? h->version : NULL;
}

int64_t quorum_read_certificate_end_ms(const struct env *env)
{
	struct tls_status status;

	if (env->to_controllers == NULL)
		return 0;
	env->peers->tls->status(env->to_controllers, &status);
	return status.own.at_ms;
}

void quorum_refresh_findings(struct quorum *q)
{
	int64_t certificate_end_ms = quorum_read_certificate_end_ms(q->env);
	struct packed_findings now;
	Weir__NodeFindings *all;
	struct arena mem;

	arena_init(&mem, ARENA_BYTES_MAX);
	all = findings_new(&mem);
	q->on->check_self(q->arg, &mem, all);
	while (weir__node_findings__get_packed_size(all) > sizeof(now.at))
		all->n_items--;
	now.n = weir__node_findings__pack(all, now.at);
	arena_fini(&mem);
	if (now.n == q->findings.n && memcmp(now.at, q->findings.at, now.n) == 0 &&
	    certificate_end_ms == q->certificate_end_ms)
		return;
	q->certificate_end_ms = certificate_end_ms;
	memcpy(q->findings.at, now.at, now.n);
	q->findings.n = now.n;
	quorum_say_hello(q);
}
