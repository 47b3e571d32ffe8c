/* mirror_state.c - see mirror_state.h. */
#include "controller/cli/mirror/mirror_state.h"

#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/dispatch.h"

#include <inttypes.h>
#define STATUS_TIMEOUT_MS 10000

void mirror_state_select(struct mirror_state *m, const char *name)
{
	m->name = name;
	m->record = mirror_find(m->view.image, str_of(name));
	m->manager = NULL;
	m->n_topics = mirrored_topics_select(m->view.image, str_of(name), &m->cli->mem, &m->topics);
}

static bool is_named(const struct cli *cli, const char *topic)
{
	for (int i = 1; i < cli->n_args; i++)
		if (strcmp(cli->args[i], topic) == 0)
			return true;
	return cli->n_args == 1;
}

int mirror_state_load(struct cli *cli, struct mirror_state *m)
{
	int code, n = 0;

	*m = (struct mirror_state){ .cli = cli };
	if ((code = view_load_complete(cli, &m->view)))
		return code;
	mirror_state_select(m, cli->args[0]);
	if (!m->record && m->n_topics == 0)
		return cli_fail(cli, CLI_MISSING, "no mirror %s; see: weir mirror list", m->name);
	for (int i = 1; i < cli->n_args; i++) {
		const struct image_topic *t =
			image_topic_named(m->view.image, str_of(cli->args[i]));

		if (!t || !t->mirror || !str_eq(t->mirror->mirror, str_of(m->name)))
			return cli_fail(cli, CLI_MISSING,
					"mirror %s has no topic %s; see: weir mirror describe %s",
					m->name, cli->args[i], m->name);
	}
	for (int i = 0; i < m->n_topics; i++)
		if (is_named(cli, m->topics[i].name))
			m->topics[n++] = m->topics[i];
	m->n_topics = n;
	return CLI_OK;
}

int mirror_state_reload(struct mirror_state *m)
{
	mirror_state_free(m);
	return mirror_state_load(m->cli, m);
}

void mirror_state_free(struct mirror_state *m)
{
	if (m->view.image)
		view_fini(&m->view);
}

int mirror_state_require_record(const struct mirror_state *m)
{
	if (m->record)
		return CLI_OK;
	return cli_fail(m->cli, CLI_FAILED,
			"this cluster is the source of mirror %s, whose reversal has sealed topics "
			"here: continue with weir mirror reverse %s at the other cluster",
			m->name, m->name);
}

int mirror_state_require_visible(const struct mirror_state *m)
{
	if (m->cli->n_args > 1 || !(m->cli->unseen & WEIR__HIDDEN_PART__HIDDEN_TOPICS))
		return CLI_OK;
	return cli_fail(m->cli, CLI_DENIED,
			"the state of mirror %s is unknown, because ACLs hide topics: name its "
			"topics, or get describe on \"topics/*\"",
			m->name);
}

int mirror_state_require_reports(const struct mirror_state *m)
{
	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		for (int32_t p = 0; p < t->image->n_partitions; p++)
			if (!t->reports[p] && image_partition(t->image, p)->mirroring.is_copy)
				return cli_fail(m->cli, CLI_UNREACHABLE,
						"the state of %s-%d is unknown: %s", t->name, p,
						cli_z(m->cli, mirrored_topic_get_reason(t, p)));
	if (!m->manager)
		return cli_fail(m->cli, CLI_UNREACHABLE,
				"the state of mirror %s is unknown: its manager has not reported",
				m->name);
	return mirror_state_require_visible(m);
}

void mirror_state_read_reports(struct mirror_state *m)
{
	struct weir_mirror_status_request in = { .mirror = str_of(m->name), .n_topics = -1 };
	struct cluster_parts all = cluster_request_all(
		m->cli, requests_make_call(API_WEIR_MIRROR_STATUS, 0, &in, NULL),
		STATUS_TIMEOUT_MS);
	const struct weir_mirror_status_response_managed *manager;

	for (int i = 0; i < all.n; i++)
		if (all.v[i].err)
			dispatch_warn_silent(m->cli, all.v[i].broker);
		else if ((manager = mirrored_topics_take_reports(m->topics, m->n_topics, in.mirror,
								 all.v[i].call.out)))
			m->manager = manager;
}

bool mirror_needs_credentials(const struct cli *cli, const Weir__MirrorRecord *record)
{
	return record->security && strcmp(record->security, "PLAINTEXT") != 0 &&
	       !cli_flag(cli, "source-config") && !cli_flag(cli, "source-profile");
}

/* ---- output ---------------------------------------------------------------------------------- */

const char *mirror_join_addresses(struct cli *cli, const Weir__MirrorRecord *record)
{
	const char *all = "";

	for (size_t i = 0; i < record->n_bootstrap; i++)
		all = arena_printf(&cli->mem, "%s%s%s", all, i ? "," : "", record->bootstrap[i]).at;
	return all;
}

void mirror_lag_add_cells(struct out *o, struct mirror_lag lag)
{
	out_known(o, lag.records);
	if (lag.bytes < 0)
		out_none(o);
	else
		out_bytes(o, lag.bytes);
	if (lag.ms < 0)
		out_none(o);
	else
		out_duration(o, lag.ms);
}

void mirror_write_known(struct json *j, const char *key, int64_t value)
{
	if (value < 0)
		json_str(j, key, (struct str){ 0 });
	else
		json_i64(j, key, value);
}

void mirror_lag_write_json(struct json *j, struct mirror_lag lag)
{
	mirror_write_known(j, "lag_records", lag.records);
	mirror_write_known(j, "lag_bytes", lag.bytes);
	mirror_write_known(j, "lag_ms", lag.ms);
}

const char *mirror_lag_format(struct cli *cli, struct mirror_lag lag)
{
	const char *text;

	if (lag.records <= 0)
		return lag.records < 0 ? "unknown" : "none";
	text = arena_printf(&cli->mem, "%" PRId64 " record%s", lag.records,
			    lag.records == 1 ? "" : "s")
		       .at;
	if (lag.bytes >= 0)
		text = arena_printf(&cli->mem, "%s, %s", text, text_of_bytes(cli, lag.bytes)).at;
	if (lag.ms >= 0)
		text = arena_printf(&cli->mem, "%s, %s", text, text_of_duration(cli, lag.ms)).at;
	return text;
}
