/* source_topics.c - a list of all topics silently leaves out those that ACLs hide.  But a request
 * for a name is denied whether or not the topic exists, so sample names show what may be hidden. */
#include "controller/cli/mirror/source_topics.h"

#include "common/meta/security/acls.h"
#include "common/meta/topic_names.h"
#include "common/wire/kerr.h"
#include "kafka/describe_acls.h"

#define WHY_BYTES 200
#define SAMPLE_SUFFIX "-any-name"
#define SAMPLES_PER_REQUEST 1000
enum { DESCRIBE_ACLS_VERSION = 2, FILTER_ANY = 1 };

struct samples {
	struct arena *mem;
	struct topic_pattern *wanted, *excluded;
	struct name_list names;
};

static struct topic_pattern *compile_pattern(const char *text)
{
	char why[WHY_BYTES];

	return text && *text ? topic_pattern_new(str_of(text), why, sizeof(why)) : NULL;
}

struct listed_topics source_topics_list(struct cluster_probe *probe,
					const Weir__MirrorRecord *mirror, const struct image *here)
{
	struct topic_pattern *wanted = compile_pattern(mirror->topics);
	struct topic_pattern *excluded = compile_pattern(mirror->excluded_topics);
	struct listed_topics all = { 0 };

	all.v = arena_must(&probe->cli->mem,
			   sizeof(*all.v) * ((size_t)probe->metadata.n_topics + 1));
	for (int32_t i = 0; i < probe->metadata.n_topics; i++) {
		const struct metadata_response_topic *t = &probe->metadata.topics[i];

		if (!t->is_internal && topic_name_ok(t->name) && !mirror_skips_topic(t->name))
			all.v[all.n++] = (struct listed_topic){
				.metadata = t,
				.is_selected = mirror_patterns_select(wanted, excluded, t->name),
				.is_excluded = excluded && topic_pattern_matches(excluded, t->name),
				.coverage = mirror_coverage_find(here, mirror, t->name),
			};
	}
	topic_pattern_free(wanted);
	topic_pattern_free(excluded);
	return all;
}

bool listed_topic_lacks_copy(const struct listed_topic *t)
{
	return t->is_selected && mirror_coverage_is_missing(t->coverage);
}

/* ---- hidden topics --------------------------------------------------------------------------- */

static void add_sample(struct samples *s, struct str start, const char *suffix)
{
	struct str name =
		arena_printf(s->mem, "%.*s%s", (int)start.n, start.n ? start.at : "", suffix);

	if (topic_name_ok(name) && mirror_patterns_select(s->wanted, s->excluded, name))
		name_list_add(&s->names, s->mem, name.at);
}

/* Adds the names that the pattern spells out, and relatives of the visible ones. */
static void add_likely_names(struct samples *s, const struct cluster_probe *probe,
			     const char *pattern)
{
	add_sample(s, STR("topic"), SAMPLE_SUFFIX);
	for (const char *at = pattern; at && *at; at += *at != '\0') {
		struct str word = { at, strcspn(at, "|()") };

		add_sample(s, word, "");
		at += word.n;
	}
	for (int32_t i = 0; i < probe->metadata.n_topics; i++)
		add_sample(s, probe->metadata.topics[i].name, SAMPLE_SUFFIX);
}

/* Adds the names that have ACLs of their own.  Returns Kafka's error code. */
static int add_names_of_acls(struct samples *s, struct cluster_probe *probe)
{
	struct describe_acls_request in = { .resource_type_filter = ACL_TOPIC,
					    .pattern_type_filter = FILTER_ANY,
					    .operation = FILTER_ANY,
					    .permission_type = FILTER_ANY };
	struct describe_acls_response out;

	if (!cluster_probe_request(
		    probe, CLUSTER_ANY_BROKER,
		    requests_make_call(API_DESCRIBE_ACLS, DESCRIBE_ACLS_VERSION, &in, &out)))
		return KERR_NETWORK_EXCEPTION;
	for (int32_t i = 0; i < out.n_resources; i++) {
		add_sample(s, out.resources[i].resource_name, "");
		add_sample(s, out.resources[i].resource_name, SAMPLE_SUFFIX);
	}
	return out.error_code;
}

static int request_samples(struct cluster_probe *probe, const char *const *names, int32_t n)
{
	struct cluster_part part = cluster_load_metadata(probe->cli, names, n, CLUSTER_REQUEST_MS);
	const struct metadata_response *out = part.call.out;

	if (part.err) {
		probe->problem = part.problem;
		return CLI_UNREACHABLE;
	}
	for (int32_t i = 0; i < out->n_topics; i++)
		if (out->topics[i].error_code == KERR_TOPIC_AUTHORIZATION_FAILED) {
			probe->problem = arena_printf(&probe->cli->mem,
						      "the source may hide topics: it denies this "
						      "user DESCRIBE on names such as %s",
						      cli_z(probe->cli, out->topics[i].name))
						 .at;
			return CLI_DENIED;
		}
	return CLI_OK;
}

int source_topics_check_names(struct cluster_probe *probe, const struct name_list *names)
{
	int code = CLI_OK;

	for (int32_t i = 0; !code && i < names->n; i += SAMPLES_PER_REQUEST)
		code = request_samples(probe, names->v + i,
				       i32_min(names->n - i, SAMPLES_PER_REQUEST));
	return code;
}

int source_topics_check_visible(struct cluster_probe *probe, const Weir__MirrorRecord *mirror)
{
	const char *pattern = mirror ? mirror->topics : ".*";
	struct samples s = { .mem = &probe->cli->mem,
			     .wanted = compile_pattern(pattern),
			     .excluded = compile_pattern(mirror ? mirror->excluded_topics : NULL) };
	int error = add_names_of_acls(&s, probe);
	int code;

	if (error != KERR_SECURITY_DISABLED)
		add_likely_names(&s, probe, pattern);
	topic_pattern_free(s.wanted);
	topic_pattern_free(s.excluded);
	code = source_topics_check_names(probe, &s.names);
	if (code || error == KERR_NONE || error == KERR_SECURITY_DISABLED)
		return code;
	if (error != KERR_CLUSTER_AUTHORIZATION_FAILED) {
		probe->problem = "the source does not list its ACLs, which may hide topics";
		return CLI_UNREACHABLE;
	}
	probe->problem = "the source may hide topics and groups: it denies this user DESCRIBE on "
			 "the cluster";
	return mirror ? CLI_OK : CLI_DENIED; /* a mirror's user does not need that permission */
}
