/* audit.c - see audit.h. */
#include "common/audit/audit.h"

#include "common/meta/health/findings.h"
#include "common/web/json_write.h"
#include "common/wire/kerr.h"

#define RECENT_TEXTS 16
#define ERRORS_MAX 100
#define EVENT_BYTES (AUDIT_LINE_MAX * 3 / 4)
/* A caller without permissions must not fill the files with a few requests. */
#define DENIED_EVENT_BYTES 4096

const struct audit_sink *audit_sink;

bool audit_is_on(void)
{
	return audit_sink != NULL;
}

struct str audit_clip_text(struct str s)
{
	return (struct str){ s.at, size_min(s.n, AUDIT_TEXT_MAX) };
}

void audit_add_text(struct audit_event *e, struct audit_texts *list, struct str text)
{
	for (int32_t i = i32_max(list->n - RECENT_TEXTS, 0); i < list->n; i++)
		if (str_eq(list->v[i], text))
			return;
	if ((list->n & (list->n - 1)) == 0) { /* full at every power of two */
		struct str *v = arena_must(e->mem, sizeof(*v) * (size_t)i32_max(2 * list->n, 1));

		for (int32_t i = 0; i < list->n; i++)
			v[i] = list->v[i];
		list->v = v;
	}
	list->v[list->n++] = text;
}

void audit_add_resource(struct audit_event *e, const char *kind, struct str name)
{
	name = str_null(name) ? STR("") : audit_clip_text(name);
	audit_add_text(e, &e->resources,
		       arena_printf(e->mem, "%s%.*s", kind, (int)name.n, name.at));
}

void audit_add_offset(struct audit_event *e, struct audit_offset offset)
{
	struct audit_offset *o = arena_must(e->mem, sizeof(*o)), *last = e->last_offset;

	*o = offset;
	o->topic =
		last && str_eq(last->topic, o->topic) ? last->topic : arena_str(e->mem, o->topic);
	*(last ? &last->next : &e->offsets) = o;
	e->last_offset = o;
}

void audit_add_result(struct audit_event *e, struct str name, int32_t code)
{
	struct str text = str_of(kerr_name(code));

	if (code == KERR_NONE || code == KERR_ELECTION_NOT_NEEDED) {
		e->n_succeeded++;
		if (name.n > 0 && e->category == AUDIT_ADMIN)
			audit_add_text(e, &e->succeeded, name);
		return;
	}
	e->n_denied += kerr_is_denial(code);
	e->is_unknown |= code == KERR_REQUEST_TIMED_OUT;
	if (e->errors.n == ERRORS_MAX)
		return;
	if (name.n > 0)
		text = arena_printf(e->mem, "%.*s: %s", (int)size_min(name.n, UINT8_MAX), name.at,
				    text.at);
	audit_add_text(e, &e->errors, text);
}

static bool has_no_effect(const struct audit_event *e)
{
	return !e->is_unknown && e->n_succeeded == 0 && (e->n_denied > 0 || e->errors.n > 0);
}

static const char *name_outcome(const struct audit_event *e)
{
	if (e->is_unknown)
		return "unknown";
	if (has_no_effect(e))
		return e->n_denied > 0 ? "denied" : "failed";
	return e->n_denied > 0 || e->errors.n > 0 ? "partial" : "ok";
}

static void put_text(struct json *j, const char *key, struct str text)
{
	if (!str_null(text))
		json_str(j, key, audit_clip_text(text));
}

/* This and the next two return whether everything fitted. */
static bool put_texts(struct json *j, const char *key, const struct audit_texts *list, size_t max)
{
	int32_t i;

	if (list->n == 0)
		return true;
	json_array(j, key);
	for (i = 0; i < list->n && (i == 0 || writer_at(j->w) < max); i++)
		put_text(j, NULL, list->v[i]);
	json_close(j);
	return i == list->n;
}

static bool put_offsets(struct json *j, const struct audit_offset *o, size_t max)
{
	char id[UUID_TEXT];

	if (!o)
		return true;
	json_array(j, "offsets");
	for (; o && writer_at(j->w) < max; o = o->next) {
		uuid_text(o->topic_id, id);
		json_object(j, NULL);
		json_str(j, "topic", o->topic);
		json_str(j, "topic_id", str_of(id));
		json_i64(j, "partition", o->partition);
		json_i64(j, "old", o->from);
		json_i64(j, "new", o->to);
		if (*o->error)
			json_str(j, "error", str_of(kerr_name(*o->error)));
		json_close(j);
	}
	json_close(j);
	return !o;
}

static bool put_request(struct json *j, struct str request, size_t max)
{
	struct str key = STR(",\"request\":");

	if (str_null(request) || writer_at(j->w) + request.n > max)
		return str_null(request);
	writer_raw(j->w, key.at, key.n);
	writer_raw(j->w, request.at, request.n);
	return true;
}

void audit_record(const struct audit_event *e)
{
	static const char *const categories[] = { "login", "denial", "admin", "read", "write" };
	size_t max = has_no_effect(e) && e->n_denied > 0 ? DENIED_EVENT_BYTES : EVENT_BYTES;
	bool is_whole = !e->is_truncated;
	struct writer w;
	struct json j = { .w = &w };
	struct buf *b;

	writer_init(&w, e->env->bufs, 1024);
	json_object(&j, NULL);
	put_text(&j, "category", str_of(categories[e->category]));
	put_text(&j, "action", e->action);
	put_text(&j, "outcome", str_of(name_outcome(e)));
	put_text(&j, "principal", e->who.principal);
	put_text(&j, "address", e->who.host);
	put_text(&j, "via", str_of(e->via));
	put_text(&j, "client_id", e->client_id);
	put_text(&j, "operation", str_of(e->operation));
	if (e->errors.n > 0) /* first, so that names which failed cannot displace these */
		is_whole &= put_texts(&j, "succeeded", &e->succeeded, max);
	is_whole &= put_texts(&j, "resources", &e->resources, max);
	is_whole &= put_texts(&j, "acls", &e->acls, max);
	is_whole &= put_texts(&j, "errors", &e->errors, max);
	is_whole &= put_offsets(&j, e->offsets, max);
	is_whole &= put_request(&j, e->request, max);
	if (!is_whole)
		json_bool(&j, "truncated", true);
	json_close(&j);
	b = writer_take(&w);
	ASSERT(b);
	audit_sink->append((struct str){ (const char *)b->at, b->len },
			   e->category != AUDIT_ADMIN || e->is_routine || has_no_effect(e));
	buf_put(b);
	writer_fini(&w);
}

void audit_add_findings(struct arena *mem, Weir__NodeFindings *all)
{
	struct str problem;

	if (!audit_is_on())
		return;
	problem = audit_sink->describe_problem(mem);
	if (str_null(problem))
		findings_add(mem, all, CHECK_AUDIT, GRADE_OK, "no node reports lost events");
	else
		findings_add(mem, all, CHECK_AUDIT, GRADE_WARNING, "%s", problem.at);
}
