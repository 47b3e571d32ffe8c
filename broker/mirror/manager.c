/* manager.c - starts and stops managers, and reports their notes.  Their work is in manager/. */
#include "broker/mirror/manager.h"

#include <stdio.h>

#include "broker/mirror/core/topic_rules.h"
#include "broker/mirror/manager/requests.h"
#include "broker/mirror/manager/round.h"
#include "broker/mirror/manager/security.h"
#include "broker/mirror/manager/topics.h"
#include "common/base/log.h"
#include "common/meta/topic_diff.h"

#define NOTES_MAX 1000 /* of each kind, in a response */
/* Most problems end with the next round, as when a leader changes. */
#define PROBLEM_SHOWN_MS 2000
#define PROBLEM_REPORTED_MS 10000
#define NOTE_KINDS (MIRROR_NOTE_NO_COPY + 1)

struct mirror_managers {
	struct list all;
};

static struct topic_pattern *compile_pattern(struct mirror_manager *m, const char *kind,
					     const char *text, bool is_for_groups)
{
	struct topic_pattern *pattern;
	char why[160];

	if (!text || !text[0])
		return NULL;
	pattern = is_for_groups ? mirror_compile_groups(str_of(text), why, sizeof(why))
				: topic_pattern_new(str_of(text), why, sizeof(why));
	if (!pattern)
		(void)snprintf(m->pattern_problem, sizeof(m->pattern_problem),
			       "the pattern for %s is invalid: %s", kind, why);
	return pattern;
}

static void start_manager(struct shard *s, const Weir__MirrorRecord *mirror)
{
	struct mirror_manager *m = mem_alloc(sizeof(*m));

	m->shard = s;
	m->env = s->env;
	m->image = image_get(s->image);
	m->mirror = mirror;
	m->name = str_of(mirror->name);
	m->seed = prng_u64(&s->env->prng);
	m->synced_ms = m->offsets_ms = -1;
	m->excluded_topics = compile_pattern(m, "excluded topics", mirror->excluded_topics, false);
	if (!m->pattern_problem[0])
		m->topics = compile_pattern(m, "topics", mirror->topics, false);
	m->groups = compile_pattern(m, "groups", mirror->groups, true);
	m->source = source_new(s->env, s->broker->sasl_providers, mirror);
	map_init(&m->peers, m->seed);
	map_init(&m->switches, m->seed);
	strmap_init(&m->source_topics, m->seed);
	strmap_init(&m->source_groups, m->seed);
	mirror_notes_init(&m->config_notes, m->seed);
	task_init(&m->tasks[TASK_TOPICS], m, mirror_topic_steps, 0);
	task_init(&m->tasks[TASK_OFFSETS], m, mirror_offset_steps, 1);
	task_init(&m->tasks[TASK_FAILOVER], m, mirror_failover_steps, 1);
	task_init(&m->tasks[TASK_SECURITY], m, mirror_security_steps, 0);
	for (int i = 0; i < MIRROR_TASKS; i++)
		task_wake(&m->tasks[i]);
	list_push_back(&s->broker->mirror_managers->all, &m->node);
	log_info("mirror", "this broker manages the mirror", F_STR("mirror", m->name));
}

static void stop_manager(struct mirror_manager *m)
{
	list_remove(&m->node);
	tasks_stop(m);
	mirror_topics_free(m);
	groups_forget_all(m);
	switches_free(m);
	mirror_notes_fini(&m->config_notes);
	topic_pattern_free(m->topics);
	topic_pattern_free(m->excluded_topics);
	topic_pattern_free(m->groups);
	image_put(m->image);
	mem_free(m->brokers);
	mem_free(m);
}

static bool can_continue(const struct mirror_manager *m, const Weir__MirrorRecord *next)
{
	return next == m->mirror ||
	       (source_matches(m->source, next) &&
		str_eq(str_of(next->topics), str_of(m->mirror->topics)) &&
		str_eq(str_of(next->excluded_topics), str_of(m->mirror->excluded_topics)) &&
		str_eq(str_of(next->groups), str_of(m->mirror->groups)));
}

/* -1: the topic is not being switched by this mirror. */
static int64_t get_switch_generation(const struct mirror_manager *m, const struct image_topic *t)
{
	bool is_switching =
		mirror_owns_topic(m, t) &&
		(mirror_topic_is_promoting(t) || t->mirror->state == TOPIC_STATE(FAILING_OVER));

	return is_switching ? t->mirror->generation : -1;
}

static bool is_following(const struct mirror_manager *m, const struct image_topic *t)
{
	return mirror_owns_topic(m, t) && mirror_state_follows(t->mirror->state);
}

static void adopt_image(struct mirror_manager *m, const Weir__MirrorRecord *mirror)
{
	struct image *was = m->image;
	struct topic_diff d = { .before = was ? was->topics : NULL,
				.after = m->shard->image->topics };
	bool has_changed = mirror != m->mirror;

	m->image = image_get(m->shard->image);
	m->mirror = mirror;
	m->name = str_of(mirror->name);
	while (topic_diff_next(&d)) {
		has_changed |= get_switch_generation(m, d.was) != get_switch_generation(m, d.is);
		if (is_following(m, d.is) && !is_following(m, d.was))
			m->new_copy_image_offset = m->image->offset;
	}
	image_put(was);
	for (int i = 0; i < MIRROR_TASKS && has_changed; i++)
		task_wake(&m->tasks[i]);
}

static bool is_managed_here(const struct shard *s, struct str name)
{
	return mirror_find_manager(s->image, name) == s->broker->conf->node_id;
}

static struct mirror_manager *find_manager(const struct shard *s, struct str name)
{
	LIST_FOR (m, &s->broker->mirror_managers->all, struct mirror_manager, node)
		if (str_eq(m->name, name))
			return m;
	return NULL;
}

void mirror_managers_adopt_image(struct shard *s)
{
	struct broker *b = s->broker;

	if (s->is_stopping || meta_rows_n(s->image->mirrors) == 0) {
		mirror_managers_stop(s);
		return;
	}
	if (!b->mirror_managers) {
		b->mirror_managers = mem_alloc(sizeof(*b->mirror_managers));
		list_init(&b->mirror_managers->all);
	}
	LIST_FOR (m, &b->mirror_managers->all, struct mirror_manager, node) {
		const Weir__MirrorRecord *mirror = mirror_find(s->image, m->name);

		if (mirror && is_managed_here(s, m->name) && can_continue(m, mirror))
			adopt_image(m, mirror);
		else
			stop_manager(m);
	}
	for (int32_t i = 0; i < meta_rows_n(s->image->mirrors); i++) {
		const Weir__MirrorRecord *mirror = mirror_at(s->image, i);

		if (is_managed_here(s, str_of(mirror->name)) &&
		    !find_manager(s, str_of(mirror->name)))
			start_manager(s, mirror);
	}
}

void mirror_managers_stop(struct shard *s)
{
	struct mirror_managers *managers = s->broker->mirror_managers;

	if (!managers)
		return;
	LIST_FOR (m, &managers->all, struct mirror_manager, node)
		stop_manager(m);
	mem_free(managers);
	s->broker->mirror_managers = NULL;
}

/* ---- notes ----------------------------------------------------------------------------------- */

static const struct mirror_notes *get_notes(const struct mirror_manager *m, int i)
{
	return i < MIRROR_TASKS ? &m->tasks[i].notes : &m->config_notes;
}

bool mirror_note_is_problem(const Weir__MirrorRecord *mirror, int kind)
{
	return kind == MIRROR_NOTE_PROBLEM || (kind == MIRROR_NOTE_NO_COPY && !mirror->is_ended);
}

/* Several tasks meet the same problem, such as a source that is down: the first one shows it. */
static bool is_shown(const struct mirror_manager *m, int table, const struct mirror_note *note,
		     int64_t problem_age_ms)
{
	int64_t since_ms = env_mono_ms(m->env) - problem_age_ms;

	if (!mirror_note_is_problem(m->mirror, note->kind))
		return true;
	for (int i = 0; i < table; i++) {
		const struct mirror_note *n =
			strmap_find(&get_notes(m, i)->by_subject, note->subject);

		if (n && n->kind == note->kind && n->since_ms <= since_ms)
			return false;
	}
	return note->since_ms <= since_ms;
}

static void describe_notes(const struct mirror_manager *m, struct arena *a,
			   struct weir_mirror_status_response_managed *out)
{
	int32_t cap = NOTE_KINDS, n[NOTE_KINDS] = { 0 };

	for (int i = 0; i <= MIRROR_TASKS; i++)
		cap += (int32_t)get_notes(m, i)->by_subject.n;
	out->notes = schema_new(&weir_mirror_status_response_note_schema, a,
				i32_min(cap, NOTE_KINDS * (NOTES_MAX + 1)));
	for (int i = 0; i <= MIRROR_TASKS; i++)
		LIST_FOR (note, &get_notes(m, i)->all, struct mirror_note, node)
			if (is_shown(m, i, note, PROBLEM_SHOWN_MS) && n[note->kind]++ < NOTES_MAX)
				out->notes[out->n_notes++] =
					(struct weir_mirror_status_response_note){
						(int8_t)note->kind, arena_str(a, note->subject),
						arena_str(a, str_of(note->text))
					};
	for (int kind = 0; kind < NOTE_KINDS; kind++)
		if (n[kind] > NOTES_MAX)
			out->notes[out->n_notes++] = (struct weir_mirror_status_response_note){
				(int8_t)kind, STR(""),
				arena_printf(a, "and %d more", n[kind] - NOTES_MAX)
			};
}

void mirror_managers_describe(struct shard *s, struct str mirror, struct arena *a,
			      struct weir_mirror_status_response *out)
{
	int64_t now_ms = env_mono_ms(s->env);

	if (!s->broker->mirror_managers)
		return;
	out->managed = schema_new(&weir_mirror_status_response_managed_schema, a, MIRRORS_MAX);
	out->n_managed = 0;
	LIST_FOR (m, &s->broker->mirror_managers->all, struct mirror_manager, node) {
		struct weir_mirror_status_response_managed *row;

		if (out->n_managed == MIRRORS_MAX ||
		    (!str_null(mirror) && !str_eq(mirror, m->name)))
			continue;
		row = &out->managed[out->n_managed++];
		row->mirror = arena_str(a, m->name);
		row->synced_age_ms = m->synced_ms < 0 ? -1 : now_ms - m->synced_ms;
		row->offsets_age_ms = m->offsets_ms < 0 ? -1 : now_ms - m->offsets_ms;
		row->has_new_copies = m->new_copy_image_offset > m->groups_image_offset;
		STRMAP_FOR (slot, &m->source_groups)
			row->groups += ((const struct source_group *)slot->value)->offsets.n > 0;
		describe_notes(m, a, row);
	}
}

void mirror_managers_add_findings(struct shard *s, struct arena *a, Weir__NodeFindings *findings,
				  enum node_check check)
{
	if (!s->broker->mirror_managers)
		return;
	LIST_FOR (m, &s->broker->mirror_managers->all, struct mirror_manager, node)
		for (int i = 0; i < MIRROR_TASKS; i++)
			LIST_FOR (note, &m->tasks[i].notes.all, struct mirror_note, node)
				if (mirror_note_is_problem(m->mirror, note->kind) &&
				    is_shown(m, i, note, PROBLEM_REPORTED_MS))
					findings_add(a, findings, check, GRADE_WARNING,
						     "mirror %s: %s", m->mirror->name, note->text);
}
