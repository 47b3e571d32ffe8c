/* mirror_list.c - see mirror_list.h.  A value that is unknown is left out. */
#include "broker/http/mirror_list.h"

#include "broker/api/security/visibility.h"
#include "broker/client/authz.h"
#include "common/meta/mirrored_topic.h"
#include "common/web/json_write.h"
#include "kafka/apis.h"

#define PROBLEMS_MAX 100 /* partitions of one mirror */

static void put_lag(struct json *j, struct mirror_lag lag)
{
	if (lag.records >= 0)
		json_i64(j, "lag_records", lag.records);
	if (lag.bytes >= 0)
		json_i64(j, "lag_bytes", lag.bytes);
	if (lag.ms >= 0)
		json_i64(j, "lag_ms", lag.ms);
	json_i64(j, "stopped", lag.n_stopped);
}

static void put_topics(struct json *j, const struct mirrored_topic *topics, int n)
{
	json_array(j, "topics");
	for (const struct mirrored_topic *t = topics; t < topics + n; t++) {
		json_object(j, NULL);
		json_str(j, "topic", t->image->name);
		json_str(j, "state", str_of(mirror_state_name(t->state)));
		json_str(j, "reason", t->image->mirror->reason);
		json_i64(j, "partition_count", t->image->n_partitions);
		put_lag(j, mirrored_topic_sum_lag(t));
		json_close(j);
	}
	json_close(j);
}

/* Lists either the stopped partitions or the others that have a reason; returns the room left. */
static int put_problems(struct json *j, const struct mirrored_topic *topics, int n,
			bool are_stopped, int left)
{
	for (const struct mirrored_topic *t = topics; t < topics + n; t++)
		for (int32_t p = 0; p < t->image->n_partitions && left > 0; p++) {
			struct str reason = mirrored_topic_get_reason(t, p);

			if (reason.n == 0 || mirror_report_is_stopped(t->reports[p]) != are_stopped)
				continue;
			json_object(j, NULL);
			json_str(j, "topic", t->image->name);
			json_i64(j, "partition", p);
			json_str(j, "state", str_of(mirrored_topic_get_state(t, p)));
			json_str(j, "reason", reason);
			json_close(j);
			left--;
		}
	return left;
}

static void put_notes(struct json *j, const struct weir_mirror_status_response_managed *manager)
{
	json_array(j, "notes");
	for (int32_t i = 0; manager && i < manager->n_notes; i++) {
		json_object(j, NULL);
		json_str(j, "kind", str_of(mirror_note_get_kind(&manager->notes[i])));
		json_str(j, "subject", manager->notes[i].subject);
		json_str(j, "text", manager->notes[i].text);
		json_close(j);
	}
	json_close(j);
}

static void put_mirror(struct json *j, struct web_request *v, const Weir__MirrorRecord *m)
{
	const struct weir_mirror_status_response_managed *manager = NULL, *found;
	struct str name = str_of(m->name);
	struct mirrored_topic *topics;
	int n = 0, n_all = mirrored_topics_select(v->q->image, name, &v->ask->mem, &topics);

	for (int i = 0; i < n_all; i++)
		if (authz_allows(v->q, ACL_DESCRIBE, ACL_TOPIC, topics[i].image->name))
			topics[n++] = topics[i];
	for (struct web_call **call = v->work; *call; call++)
		if ((*call)->response &&
		    (found = mirrored_topics_take_reports(topics, n, name, (*call)->response)))
			manager = found;
	json_object(j, NULL);
	json_str(j, "name", name);
	json_str(j, "state", str_of(mirrored_topics_summarize(topics, n, m)));
	json_array(j, "from");
	for (size_t i = 0; i < m->n_bootstrap; i++)
		json_str(j, NULL, str_of(m->bootstrap[i]));
	json_close(j);
	json_str(j, "security", str_of(m->security));
	json_str(j, "topic_pattern",
		 str_of(visibility_shows_patterns(v->q) ? m->topics : "(hidden)"));
	json_bool(j, "filtered", n < n_all);
	json_str(j, "group_pattern", str_of(m->groups));
	put_lag(j, mirrored_topics_sum_lag(topics, n));
	put_topics(j, topics, n);
	json_array(j, "problems");
	put_problems(j, topics, n, false, put_problems(j, topics, n, true, PROBLEMS_MAX));
	json_close(j);
	put_notes(j, manager);
	json_close(j);
}

static void fill_mirrors(void *arg, struct writer *w)
{
	struct web_request *v = arg;
	struct json j = { .w = w };

	json_object(&j, NULL);
	json_array(&j, "mirrors");
	for (int32_t i = 0; i < meta_rows_n(v->q->image->mirrors); i++)
		put_mirror(&j, v, mirror_at(v->q->image, i));
	json_close(&j);
	json_close(&j);
}

static void on_reports(struct web_request *v)
{
	for (struct web_call **call = v->work; call && *call; call++)
		if ((*call)->response) /* an older broker has not filtered it */
			visibility_filter_mirror_status(v->q, (*call)->response);
	web_request_reply(v, JSON_TYPE, fill_mirrors, v);
}

/* Without a mirror no broker is asked: older ones do not know the request. */
void mirror_list_get(struct web_request *v)
{
	struct weir_mirror_status_request *in = WEB_SCHEMA_NEW(v, weir_mirror_status_request, 1);

	in->n_topics = -1;
	if (meta_rows_n(v->q->image->mirrors) > 0)
		v->work = web_call_brokers(v, API_WEIR_MIRROR_STATUS, 0, in);
	web_await_calls(v, on_reports);
}
