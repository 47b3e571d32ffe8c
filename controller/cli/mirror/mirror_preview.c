/* mirror_preview.c - see mirror_preview.h. */
#include "controller/cli/mirror/mirror_preview.h"

#include "common/base/map.h"
#include "common/meta/security/acls.h"
#include "common/schema/registry.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/mirror/source_topics.h"

#include <stdio.h>

#define WHY_BYTES 200
#define NAMES_SHOWN 20
enum { STABLE_OFFSETS_VERSION = 7, RESOURCE_TOPIC = 2, SET_ON_TOPIC = 1 };

int mirror_preview_check_patterns(struct cli *cli)
{
	static const char *const flags[] = { "topics", "exclude-topics", "groups" };

	for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
		const char *text = cli_flag(cli, flags[i]);
		char why[WHY_BYTES];
		struct topic_pattern *pattern =
			topic_pattern_new(str_of(text ? text : ""), why, sizeof(why));

		if (!pattern)
			return cli_fail(cli, CLI_USAGE,
					"--%s is not a regular expression: %s. For example, '.*' "
					"matches every name, and 'orders|payments' two",
					flags[i], why);
		topic_pattern_free(pattern);
	}
	return CLI_OK;
}

static bool matches_pattern(const struct topic_pattern *pattern, struct str name)
{
	return pattern && topic_pattern_matches(pattern, name);
}

static void add_not_copied(struct mirror_preview *p, const char *text)
{
	ASSERT(p->n_not_copied < (int32_t)ARRAY_LEN(p->not_copied));
	p->not_copied[p->n_not_copied++] = text;
}

static bool is_denied(int32_t operations, int operation)
{
	return operations != INT32_MIN && !(operations >> operation & 1);
}

static void judge_topic(struct mirror_preview *p, const struct image *here,
			const struct listed_topic *listed)
{
	const struct metadata_response_topic *from = listed->metadata;
	const struct image_topic *local = image_topic_named(here, from->name);
	struct previewed_topic *t = &p->topics[p->n_topics++];

	*t = (struct previewed_topic){ from->name, from->n_partitions, false, NULL };
	if (listed->coverage == COVERAGE_COPY && !mirror_topic_is_read_only(local))
		t->problem = "it has been switched to this cluster";
	else if (listed->coverage == COVERAGE_COPY &&
		 local->mirror->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED)
		t->problem = "its copy is detached: delete that to copy the new topic";
	else if (listed->coverage != COVERAGE_DUE)
		t->problem = mirror_coverage_explain(listed->coverage);
	if (t->problem)
		return;
	if (is_denied(from->topic_authorized_operations, ACL_READ))
		t->problem = "the source denies READ on it to the mirror's user";
	else if (is_denied(from->topic_authorized_operations, ACL_DESCRIBE_CONFIGS))
		t->problem = "the source denies DESCRIBE_CONFIGS on it to the mirror's user";
	t->is_copied = !t->problem;
	p->n_denied += !t->is_copied;
}

/* Another mirror may copy the topic. */
static void warn_of_missing_schemas(const struct image *here, const char *reason)
{
	const struct image_topic *local = image_topic_named(here, STR(SCHEMAS_TOPIC));

	if (reason && !(local && local->mirror))
		fprintf(stderr,
			"warning: the mirror leaves out " SCHEMAS_TOPIC
			", the schema registry's topic: %s. Copied records cannot be decoded "
			"without their schemas\n",
			reason);
}

static void match_topics(struct mirror_preview *p, const Weir__MirrorRecord *record,
			 const struct image *here, struct cluster_probe *source)
{
	struct listed_topics all = source_topics_list(source, record, here);

	p->topics = arena_must(&p->cli->mem, sizeof(*p->topics) * (size_t)all.n + 1);
	for (int32_t i = 0; i < all.n; i++) {
		const char *problem = all.v[i].is_excluded ? "--exclude-topics matches it"
							   : "--topics does not match it";

		if (all.v[i].is_selected) {
			judge_topic(p, here, &all.v[i]);
			problem = p->topics[p->n_topics - 1].problem;
		}
		if (str_eq(all.v[i].metadata->name, STR(SCHEMAS_TOPIC)))
			warn_of_missing_schemas(here, problem);
	}
}

static void match_groups(struct mirror_preview *p, const Weir__MirrorRecord *record,
			 struct cluster_probe *source)
{
	struct str text = str_of(record->groups);
	char why[WHY_BYTES];
	struct topic_pattern *wanted =
		text.n > 0 ? mirror_compile_groups(text, why, sizeof(why)) : NULL;
	struct probed_group *groups = NULL;
	int32_t n = 0, n_share = 0;

	p->lacks_groups = wanted && !cluster_probe_list_groups(source, &groups, &n);
	if (p->lacks_groups)
		fprintf(stderr, "warning: at the source, %s\n", source->problem);
	p->groups = arena_must(&p->cli->mem, sizeof(*p->groups) * (size_t)n + 1);
	for (int32_t i = 0; i < n; i++) {
		if (!matches_pattern(wanted, groups[i].listed.group_id))
			continue;
		n_share += str_eq(groups[i].listed.protocol_type, STR("share"));
		p->groups[p->n_groups++] = groups[i].listed.group_id;
	}
	if (wanted && !cluster_probe_supports(source, API_OFFSET_FETCH, STABLE_OFFSETS_VERSION))
		add_not_copied(p, "committed offsets: the source is too old, so a promotion needs "
				  "--groups ''");
	else if (n_share > 0)
		add_not_copied(
			p, "share groups' acknowledgements after their first unfinished record");
	topic_pattern_free(wanted);
}

static bool is_config_copied(struct str name)
{
	return str_eq(name, STR(MIRROR_FLUSH_ACK)) ||
	       (mirror_copies_config(name) && !str_eq(name, STR(MIRROR_DELETE_DELAY)));
}

/* Names the configs that topics set at the source, and that a copy does not take. */
static void find_local_configs(struct mirror_preview *p, struct cluster_probe *source)
{
	struct arena *mem = &p->cli->mem;
	struct str *topics = arena_must(mem, sizeof(*topics) * (size_t)p->n_topics + 1);
	struct describe_configs_response out;
	const char *names = "";
	struct strmap seen;
	int n = 0;

	for (int32_t i = 0; i < p->n_topics; i++)
		if (p->topics[i].is_copied)
			topics[n++] = p->topics[i].name;
	if (n == 0 || !cluster_probe_request(source, CLUSTER_ANY_BROKER,
					     requests_build_describe_configs(
						     mem, RESOURCE_TOPIC, topics, n, false, &out)))
		return;
	strmap_init(&seen, 1);
	for (int32_t i = 0; i < out.n_results; i++)
		for (int32_t k = 0; k < out.results[i].n_configs && seen.n < 100; k++) {
			struct str name = out.results[i].configs[k].name;

			if (out.results[i].configs[k].config_source != SET_ON_TOPIC ||
			    is_config_copied(name) || strmap_find(&seen, name))
				continue;
			strmap_put(&seen, name, p);
			names = arena_printf(mem, "%s%s%s", names, *names ? ", " : "",
					     cli_z(p->cli, name))
					.at;
		}
	strmap_fini(&seen);
	if (*names)
		add_not_copied(p, arena_printf(mem, "these topic configs: %s", names).at);
}

static void list_other_omissions(struct mirror_preview *p, const Weir__MirrorRecord *record,
				 int32_t cluster_operations)
{
	add_not_copied(p, "passwords and delegation tokens: create the users here");
	add_not_copied(p, "broker configs, and transactional ids: producers register anew");
	if (!record->groups || !*record->groups)
		add_not_copied(p, "committed offsets, unless you add --groups");
	if (!record->copies_acls)
		add_not_copied(p, "ACLs, unless you add --acls");
	else if (is_denied(cluster_operations, ACL_DESCRIBE))
		add_not_copied(p, "ACLs, while the source denies DESCRIBE on the cluster");
	if (!record->copies_quotas)
		add_not_copied(p, "quotas, unless you add --quotas");
	else if (is_denied(cluster_operations, ACL_DESCRIBE_CONFIGS))
		add_not_copied(p,
			       "quotas, while the source denies DESCRIBE_CONFIGS on the cluster");
	if (!record->follows_deletions)
		add_not_copied(p, "deletions at the source, unless you add --follow-deletions");
}

void mirror_preview_make(struct mirror_preview *p, struct cli *cli,
			 const Weir__MirrorRecord *record, const struct image *here,
			 struct cluster_probe *source)
{
	*p = (struct mirror_preview){ .cli = cli, .has_source = source != NULL };
	if (source) {
		match_topics(p, record, here, source);
		match_groups(p, record, source);
		find_local_configs(p, source);
	}
	list_other_omissions(p, record,
			     source ? source->metadata.cluster_authorized_operations : INT32_MIN);
}

int mirror_preview_check_complete(const struct mirror_preview *p, const Weir__MirrorRecord *record,
				  struct cluster_probe *source)
{
	int code;

	if (!p->has_source)
		return CLI_OK;
	code = source_topics_check_visible(source, record);
	if (code)
		return cli_fail(p->cli, (enum cli_exit)code, "the plan is incomplete: %s",
				source->problem);
	if (p->cli->unseen & WEIR__HIDDEN_PART__HIDDEN_TOPICS)
		return cli_fail(p->cli, CLI_DENIED,
				"the plan is incomplete: ACLs hide topics of this cluster, which "
				"may have the same names");
	if (p->lacks_groups)
		return cli_fail(p->cli, CLI_UNREACHABLE,
				"the plan is incomplete: the source did not list all groups");
	return CLI_OK;
}

/* ---- output ---------------------------------------------------------------------------------- */

static void print_topics(const struct mirror_preview *p)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "COPIED", "copied", OUT_LEFT },
		{ "PROBLEM", "problem", OUT_LEFT },
	};
	struct out o;

	out_begin(&o, p->cli, "MirrorPlanTopics", columns, ARRAY_LEN(columns));
	for (const struct previewed_topic *t = p->topics; t < p->topics + p->n_topics; t++) {
		out_str(&o, t->name);
		out_i64(&o, t->n_partitions);
		o.color = t->is_copied ? OUT_PLAIN : OUT_YELLOW;
		out_bool(&o, t->is_copied);
		out_z(&o, t->problem);
	}
	out_end(&o);
}

static void print_lists(const struct mirror_preview *p)
{
	if (p->n_topics > 0)
		print_topics(p);
	else
		puts("No topic that the source shows matches; topics created later may. "
		     "To name several topics, write 'a|b'.");
	fputs(p->n_groups > 0 ? "groups:" : "groups: none yet", stdout);
	for (int32_t i = 0; i < i32_min(p->n_groups, NAMES_SHOWN); i++)
		printf("%s %s", i ? "," : "", text_of_user_str(p->cli, p->groups[i]));
	if (p->n_groups > NAMES_SHOWN)
		printf(" and %d more", p->n_groups - NAMES_SHOWN);
	puts("\nnot copied:");
	for (int32_t i = 0; i < p->n_not_copied; i++)
		printf("  %s\n", text_of_user(p->cli, p->not_copied[i]));
}

static void write_lists(struct json *j, const struct mirror_preview *p)
{
	json_array(j, "topics");
	for (int32_t i = 0; i < p->n_topics; i++) {
		json_object(j, NULL);
		json_str(j, "topic", p->topics[i].name);
		json_i64(j, "partitions", p->topics[i].n_partitions);
		json_bool(j, "copied", p->topics[i].is_copied);
		json_str(j, "problem", str_of(p->topics[i].problem));
		json_close(j);
	}
	json_close(j);
	json_array(j, "groups");
	for (int32_t i = 0; i < p->n_groups; i++)
		json_str(j, NULL, p->groups[i]);
	json_close(j);
}

static void write_preview(const struct mirror_preview *p, const Weir__MirrorRecord *record,
			  const char *result)
{
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("MirrorPlan"));
	json_i64(&j, "version", 1);
	json_str(&j, "name", str_of(record->name));
	json_str(&j, "result", str_of(result));
	json_str(&j, "source_cluster_id", str_of(record->source_cluster_id));
	if (p->has_source) {
		write_lists(&j, p);
	} else {
		json_str(&j, "topics", (struct str){ 0 });
		json_str(&j, "groups", (struct str){ 0 });
	}
	json_array(&j, "not_copied");
	for (int32_t i = 0; i < p->n_not_copied; i++)
		json_str(&j, NULL, str_of(p->not_copied[i]));
	json_close(&j);
	json_close(&j);
	json_end(&j);
}

void mirror_preview_print(const struct mirror_preview *p, const Weir__MirrorRecord *record,
			  const char *result)
{
	if (p->cli->format == FORMAT_JSON) {
		write_preview(p, record, result);
	} else if (!out_is_for_people(p->cli)) {
		print_topics(p);
	} else {
		if (p->has_source)
			print_lists(p);
		printf("mirror %s %s\n", record->name, result);
	}
}
