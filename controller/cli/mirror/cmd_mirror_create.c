/* cmd_mirror_create.c - weir mirror create and alter. */
#include "controller/cli/base/out.h"
#include "controller/cli/mirror/cmd_mirror.h"
#include "controller/cli/mirror/mirror_preview.h"
#include "controller/cli/mirror/mirror_request.h"
#include "controller/cli/mirror/mirror_state.h"
#include "controller/cli/mirror/source_cluster.h"

#include <stdio.h>

#define COPIES_WAIT_MS 10000
#define COPIES_POLL_MS 100

static bool read_switch(struct cli *cli, const char *name, protobuf_c_boolean *has,
			protobuf_c_boolean *value)
{
	const char *text = cli_flag(cli, name);
	bool is_on = true;

	if (!text)
		return true;
	if (*text && parse_bool(str_of(text), &is_on)) {
		cli_fail(cli, CLI_USAGE, "--%s=%s: write --%s, or --%s=false", name, text, name,
			 name);
		return false;
	}
	*has = true;
	*value = is_on;
	return true;
}

static void read_pattern(struct cli *cli, const char *name, char **to)
{
	if (cli_flag(cli, name))
		*to = mirror_text(cli_flag(cli, name));
}

/* Sets the fields that the flags name, apart from those of the connection. */
static int read_settings(struct cli *cli, Weir__MirrorRecord *r)
{
	const char *limit = cli_flag(cli, "limit");
	int64_t factor;

	r->name = mirror_text(cli->args[0]);
	read_pattern(cli, "topics", &r->topics);
	read_pattern(cli, "exclude-topics", &r->excluded_topics);
	read_pattern(cli, "groups", &r->groups);
	if (cli_flag(cli, "topics"))
		r->n_deleted_topics = 0;
	if (!read_switch(cli, "acls", &r->has_copies_acls, &r->copies_acls) ||
	    !read_switch(cli, "quotas", &r->has_copies_quotas, &r->copies_quotas) ||
	    !read_switch(cli, "follow-deletions", &r->has_follows_deletions,
			 &r->follows_deletions) ||
	    !cli_number(cli, "replication-factor", -1, &factor))
		return CLI_USAGE;
	if (factor >= 0) {
		r->has_replication_factor = true;
		r->replication_factor = (int32_t)i64_min(factor, INT32_MAX);
	}
	if (limit) {
		r->has_bytes_per_second = true;
		r->bytes_per_second = 0;
		if (strcmp(limit, "0") != 0 && !cli_rate(limit, &r->bytes_per_second))
			return cli_fail(
				cli, CLI_USAGE,
				"--limit %s: expected a rate such as 50MB/s, or 0 for no limit",
				limit);
	}
	return CLI_OK;
}

/* Checks that the source responds, and puts its address and credentials into the record. */
static int connect_source(struct cli *cli, const struct view *here, const Weir__MirrorRecord *old,
			  struct source_cluster *source, struct cluster_probe *probe,
			  Weir__MirrorRecord *r)
{
	const char *security;
	int code;

	if ((code = source_cluster_open_by_flags(cli, old, source)) ||
	    (code = source_cluster_pack_options(source, &r->source_options, &security)))
		return code;
	if ((code = cluster_probe_open(probe, &source->cli, old ? old->source_cluster_id : NULL)))
		return cli_fail(cli, (enum cli_exit)code, "cannot use the source of mirror %s: %s",
				r->name, probe->problem);
	if (str_eq(probe->metadata.cluster_id, str_of(here->controller->cluster_id)))
		return cli_fail(
			cli, CLI_USAGE,
			"%s is this cluster (%s): --from names the cluster to copy from, and "
			"--bootstrap the one that gets the copies",
			source->bootstrap, here->controller->cluster_id);
	r->has_source_options = true;
	r->security = mirror_text(security);
	r->source_cluster_id = mirror_text(cli_z(cli, probe->metadata.cluster_id));
	mirror_set_addresses(cli, r, source->bootstrap);
	return CLI_OK;
}

static int check_factor(struct cli *cli, const struct image *here, const Weir__MirrorRecord *r)
{
	if (r->replication_factor <= here->n_brokers)
		return CLI_OK;
	return cli_fail(cli, CLI_USAGE,
			"--replication-factor %d: this cluster has only %d broker%s",
			r->replication_factor, here->n_brokers, here->n_brokers == 1 ? "" : "s");
}

/* A missing right on some topics is only shown: the mirror retries until it is granted. */
static int check_rights(const struct mirror_preview *p)
{
	if (p->n_topics == 0 || p->n_denied < p->n_topics)
		return CLI_OK;
	return cli_fail(p->cli, CLI_DENIED,
			"no matching topic can be copied. Topic %s: %s. Grant READ and "
			"DESCRIBE_CONFIGS on the topics there",
			cli_z(p->cli, p->topics[0].name), p->topics[0].problem);
}

static bool has_copies(const struct mirror_state *m, const struct mirror_preview *p)
{
	for (int32_t i = 0; i < p->n_topics; i++)
		if (p->topics[i].is_copied && !image_topic_named(m->view.image, p->topics[i].name))
			return false;
	return true;
}

static const char *find_problem(struct mirror_state *m)
{
	mirror_state_read_reports(m);
	for (int32_t i = 0; m->manager && i < m->manager->n_notes; i++)
		if (m->manager->notes[i].kind == MIRROR_NOTE_PROBLEM ||
		    (m->manager->notes[i].kind == MIRROR_NOTE_NO_COPY &&
		     !image_topic_named(m->view.image, m->manager->notes[i].subject)))
			return text_of_user_str(m->cli, m->manager->notes[i].text);
	return NULL;
}

/* That this command reaches the source does not prove that the brokers do. */
static void wait_for_copies(struct cli *cli, const struct mirror_preview *preview)
{
	int64_t deadline_ms = cli_now_ms() + i64_min(cli_wait_ms(cli), COPIES_WAIT_MS);
	struct mirror_state m = { .cli = cli };

	while (cli_wait_ms(cli) > 0 && !mirror_state_reload(&m) && !has_copies(&m, preview)) {
		const char *problem = find_problem(&m);

		if (problem || cli_now_ms() >= deadline_ms) {
			fprintf(stderr,
				"warning: not every topic has a copy yet%s%s; see: weir mirror "
				"describe %s\n",
				problem ? ": " : "", problem ? problem : "", m.name);
			break;
		}
		cli_sleep_ms(COPIES_POLL_MS);
	}
	mirror_state_free(&m);
}

static int create_mirror(struct cli *cli, const struct view *here, struct source_cluster *source,
			 Weir__MirrorRecord *r)
{
	bool is_dry = cli_switch(cli, "dry-run");
	struct mirror_preview preview;
	struct cluster_probe probe;
	int code;

	if ((code = check_factor(cli, here->image, r)) ||
	    (code = connect_source(cli, here, NULL, source, &probe, r)))
		return code;
	mirror_preview_make(&preview, cli, r, here->image, &probe);
	if ((code = check_rights(&preview)) ||
	    (code = mirror_send_record(cli, WEIR__ALTER_MIRROR__ACTION__CREATE, r, is_dry,
				       arena_printf(&cli->mem, "create mirror %s", r->name).at)))
		return code;
	if (!is_dry)
		wait_for_copies(cli, &preview);
	mirror_preview_print(&preview, r, is_dry ? "would be created" : "created");
	return is_dry ? mirror_preview_check_complete(&preview, r, &probe) : CLI_OK;
}

int cmd_mirror_create(struct cli *cli)
{
	Weir__MirrorRecord r = WEIR__MIRROR_RECORD__INIT;
	struct source_cluster source = { 0 };
	struct view here;
	int code;

	r.groups = mirror_text(".*");
	if ((code = mirror_preview_check_patterns(cli)) || (code = read_settings(cli, &r)))
		return code;
	if (!cli_flag(cli, "from") && !cli_flag(cli, "source-profile"))
		return cli_fail(cli, CLI_USAGE, "name the source: add --from HOST:PORT");
	if (!r.topics || !*r.topics)
		return cli_fail(
			cli, CLI_USAGE,
			"name the topics: add --topics REGEX, such as '.*' for all of them");
	if ((code = view_load_for_change(cli, &here)))
		return code;
	code = create_mirror(cli, &here, &source, &r);
	source_cluster_close(&source);
	view_fini(&here);
	return code;
}

/* ---- alter ----------------------------------------------------------------------------------- */

static bool has_any_flag(const struct cli *cli, const char *a, const char *b, const char *c)
{
	return cli_flag(cli, a) || cli_flag(cli, b) || cli_flag(cli, c);
}

/* New patterns are previewed if that needs no credentials, but do not depend on the source. */
static bool try_source(struct cli *cli, const Weir__MirrorRecord *old,
		       struct source_cluster *source, struct cluster_probe *probe)
{
	return has_any_flag(cli, "topics", "exclude-topics", "groups") &&
	       !mirror_needs_credentials(cli, old) &&
	       !source_cluster_open_by_flags(cli, old, source) &&
	       !cluster_probe_open(probe, &source->cli, old->source_cluster_id);
}

static int alter_mirror(const struct mirror_state *m, struct source_cluster *source,
			Weir__MirrorRecord *change)
{
	Weir__MirrorRecord after = *m->record;
	struct cli *cli = m->cli;
	bool is_dry = cli_switch(cli, "dry-run");
	bool has_source = has_any_flag(cli, "from", "source-config", "source-profile");
	struct mirror_preview preview;
	struct cluster_probe probe;
	int code;

	if ((code = read_settings(cli, &after)) ||
	    (code = check_factor(cli, m->view.image, change)) ||
	    (has_source &&
	     (code = connect_source(cli, &m->view, m->record, source, &probe, change))))
		return code;
	has_source = has_source || try_source(cli, m->record, source, &probe);
	mirror_preview_make(&preview, cli, &after, m->view.image, has_source ? &probe : NULL);
	if ((code = mirror_send_record(cli, WEIR__ALTER_MIRROR__ACTION__UPDATE, change, is_dry,
				       arena_printf(&cli->mem, "alter mirror %s", m->name).at)))
		return code;
	mirror_preview_print(&preview, &after, is_dry ? "would be altered" : "altered");
	return is_dry ? mirror_preview_check_complete(&preview, &after, &probe) : CLI_OK;
}

static bool names_a_setting(const struct cli *cli)
{
	for (int i = 0; i < CMD_FLAGS_MAX && cli->cmd->flags[i].name; i++)
		if (strcmp(cli->cmd->flags[i].name, "dry-run") != 0 &&
		    cli_flag(cli, cli->cmd->flags[i].name))
			return true;
	return false;
}

int cmd_mirror_alter(struct cli *cli)
{
	Weir__MirrorRecord change = WEIR__MIRROR_RECORD__INIT;
	struct source_cluster source = { 0 };
	struct mirror_state m;
	int code;

	if (!names_a_setting(cli))
		return cli_fail(cli, CLI_USAGE,
				"name a setting to change; see: weir mirror alter --help");
	if ((code = mirror_preview_check_patterns(cli)) || (code = read_settings(cli, &change)))
		return code;
	if (!(code = mirror_state_load(cli, &m)) && !(code = mirror_state_require_record(&m)))
		code = alter_mirror(&m, &source, &change);
	source_cluster_close(&source);
	mirror_state_free(&m);
	return code;
}
