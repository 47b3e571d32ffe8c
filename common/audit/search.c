/* search.c - see search.h. */
#include "common/audit/search.h"

#include <stdatomic.h>

#include "common/audit/files.h"
#include "common/audit/line.h"
#include "common/base/arena_pb.h"

#define POLL_MS 5
#define FILTERS_MAX 16
/* The limits of one page. */
#define PAGE_EVENTS 2000
#define PAGE_BYTES ((size_t)1 << 20)
#define SCANNED_BYTES ((size_t)16 << 20)

struct audit_search {
	_Atomic int refs;
	_Atomic bool is_done;
	/* The actor's. */
	struct env *env;
	struct timer poll;
	int64_t deadline_ms;
	void (*done)(void *arg, const Weir__Response *);
	void *arg;
	/* The thread's, until is_done. */
	struct arena mem, scratch;
	Weir__SearchAudit *query;
	Weir__AuditEvents page;
	size_t page_bytes, scanned_bytes;
};

static void release_search(struct audit_search *s)
{
	if (atomic_fetch_sub(&s->refs, 1) > 1)
		return;
	arena_fini(&s->mem);
	arena_fini(&s->scratch);
	mem_free(s);
}

static bool visit_line(void *arg, struct str line)
{
	struct audit_search *s = arg;
	Weir__AuditEvents *page = &s->page;
	int64_t seq = audit_line_get_seq(line);
	const struct json_value *event;

	if (seq >= s->query->before_seq)
		return true;
	arena_reset(&s->scratch);
	event = audit_line_parse(&s->scratch, line);
	if (!event) {
		page->damaged_lines++;
		return true;
	}
	if (audit_line_is_in_period(event, s->query)) {
		page->gaps += str_eq(audit_line_get_text(event, "category"), STR("gap"));
		if (audit_line_matches(event, s->query)) {
			page->lines[page->n_lines++] = arena_c_string(&s->mem, line);
			s->page_bytes += line.n;
		}
	}
	s->scanned_bytes += line.n;
	if ((int32_t)page->n_lines < i32_min(s->query->limit, PAGE_EVENTS) &&
	    s->page_bytes < PAGE_BYTES && s->scanned_bytes < SCANNED_BYTES)
		return true;
	page->next_before_seq = seq;
	return false;
}

static void end_search(struct audit_search *s, struct str problem)
{
	s->page.problem = arena_c_string(&s->mem, problem);
	atomic_store(&s->is_done, true);
	release_search(s);
}

void audit_search_run(struct audit_search *s, bool is_current)
{
	struct str problem = { 0 };
	int error;

	s->page.lines = (char **)arena_must(&s->mem, PAGE_EVENTS * sizeof(char *));
	error = audit_files_visit(audit_sink->dir, audit_sink->node, s->query->before_seq,
				  s->query->since_ms, visit_line, s);
	if (error)
		problem = arena_printf(&s->mem, "cannot read %s: %s", audit_sink->dir,
				       strerror(error));
	else if (!is_current)
		problem = STR("its newest events are not written; see: weir cluster health");
	end_search(s, problem);
}

static void poll_search(void *arg)
{
	static char too_slow[] = "reading its audit log timed out: check the disk of audit.log.dir";
	struct audit_search *s = arg;
	Weir__AuditEvents timeout = WEIR__AUDIT_EVENTS__INIT;
	Weir__Response response = WEIR__RESPONSE__INIT;
	Weir__Status ok = WEIR__STATUS__INIT;
	bool is_done = atomic_load(&s->is_done);

	if (!is_done && env_mono_ms(s->env) < s->deadline_ms) {
		timer_after_ms(s->env, &s->poll, POLL_MS);
		return;
	}
	timeout.problem = too_slow;
	response.status = &ok;
	response.body_case = WEIR__RESPONSE__BODY_AUDIT_EVENTS;
	response.audit_events = is_done ? &s->page : &timeout;
	s->done(s->arg, &response);
	release_search(s);
}

static Weir__SearchAudit *copy_query(struct arena *mem, const Weir__SearchAudit *query)
{
	uint8_t *packed = arena_must(mem, weir__search_audit__get_packed_size(query));
	ProtobufCAllocator allocator = arena_pb(mem);
	size_t n = weir__search_audit__pack(query, packed);

	return weir__search_audit__unpack(&allocator, n, packed);
}

struct audit_search *audit_search_start(struct env *env, const Weir__SearchAudit *query,
					void (*done)(void *arg, const Weir__Response *), void *arg)
{
	struct audit_search *s = mem_alloc(sizeof(*s));

	atomic_init(&s->refs, 2);
	s->env = env;
	s->deadline_ms = env_mono_ms(env) + AUDIT_SEARCH_MS;
	s->done = done;
	s->arg = arg;
	arena_init(&s->mem, SIZE_MAX);
	arena_init(&s->scratch, SIZE_MAX);
	weir__audit_events__init(&s->page);
	s->query = query->n_filters <= FILTERS_MAX ? copy_query(&s->mem, query) : NULL;
	timer_init(&s->poll, poll_search, s);
	timer_after_ms(env, &s->poll, POLL_MS);
	if (!s->query)
		end_search(s, STR("the search has too many filters"));
	else if (!audit_is_on())
		end_search(s, STR("it keeps no audit log: set audit.log.dir and restart it"));
	else if (!audit_sink->search(s))
		end_search(s, STR("too many searches are running: try again"));
	return s;
}

void audit_search_cancel(struct audit_search *s)
{
	if (!s)
		return;
	timer_clear(s->env, &s->poll);
	release_search(s);
}
