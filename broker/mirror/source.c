/* source.c - a source's options, cluster id and addresses; source_link.c has the connections. */
#include "broker/mirror/source_priv.h"

#include "common/env/address.h"
#include "common/env/tls.h"
#include "kafka/find_coordinator.h"

#define BROKERS_MAX 1024
#define CLUSTER_ID_MAX 128

/* ---- the record ------------------------------------------------------------------------------ */

static struct str get_options(const Weir__MirrorRecord *record)
{
	if (!record->has_source_options || record->source_options.len == 0)
		return STR("");
	return (struct str){ (const char *)record->source_options.data,
			     record->source_options.len };
}

static struct str get_cluster_id(const Weir__MirrorRecord *record)
{
	return str_of(record->source_cluster_id ? record->source_cluster_id : "");
}

static const char *parse_bootstrap(struct source *s, const Weir__MirrorRecord *record)
{
	const char *flaw = record->n_bootstrap ? NULL : "it has no address";

	s->n_bootstrap = (int32_t)record->n_bootstrap;
	s->bootstrap = arena_must(&s->mem, sizeof(*s->bootstrap) * record->n_bootstrap);
	s->bootstrap_text = arena_must(&s->mem, sizeof(struct str) * record->n_bootstrap);
	for (int32_t i = 0; i < s->n_bootstrap; i++) {
		const char *why;

		s->bootstrap_text[i] = arena_str(&s->mem, str_of(record->bootstrap[i]));
		if ((why = address_parse(s->bootstrap_text[i], &s->bootstrap[i])))
			flaw = arena_printf(&s->mem, "an address %s", why).at;
	}
	return flaw;
}

/* The context has no env, because there are no files to watch. */
static const char *open_tls(struct source *s)
{
	const struct source_options *o = &s->options;
	struct tls_conf conf = { .key = o->key,
				 .chain = o->chain,
				 .trusted = o->trusted,
				 .protocols =
					 o->protocols.n ? o->protocols : STR("TLSv1.2,TLSv1.3"),
				 .ciphers = o->ciphers,
				 .identification = str_of(o->skips_host_check ? "" : "https"),
				 .principal_rules = STR("DEFAULT"),
				 .is_client_only = true,
				 .is_quiet = true };
	char why[TLS_WHY_MAX];

	if (!s->env->peers->tls)
		return "TLS is not available";
	if (s->env->peers->tls->open(NULL, "TLS", &conf, &s->tls, why, sizeof(why)))
		return arena_printf(&s->mem, "%s", why).at;
	return NULL;
}

struct source *source_new(struct env *env, const Weir__MirrorRecord *record)
{
	struct source *s = mem_alloc(sizeof(*s));

	s->env = env;
	arena_init(&s->mem, SIZE_MAX);
	map_init(&s->links, prng_u64(&env->prng));
	s->name = arena_printf(&s->mem, "%s", record->name).at;
	s->client_id = arena_printf(&s->mem, "weir-mirror-%s", record->name);
	s->packed_options = arena_str(&s->mem, get_options(record));
	s->cluster_id = s->expected_cluster_id = arena_str(&s->mem, get_cluster_id(record));
	s->flaw = parse_bootstrap(s, record);
	if (!s->flaw)
		s->flaw = source_options_parse(s->packed_options, &s->mem, &s->options);
	if (!s->flaw && s->options.has_tls)
		s->flaw = open_tls(s);
	return s;
}

void source_free(struct source *s)
{
	if (!s)
		return;
	source_free_links(s);
	map_fini(&s->links);
	if (s->tls)
		s->env->peers->tls->close(s->tls);
	arena_fini(&s->mem);
	mem_free(s->brokers);
	mem_free(s);
}

bool source_matches(const struct source *s, const Weir__MirrorRecord *record)
{
	if ((size_t)s->n_bootstrap != record->n_bootstrap)
		return false;
	for (int32_t i = 0; i < s->n_bootstrap; i++)
		if (!str_eq(s->bootstrap_text[i], str_of(record->bootstrap[i])))
			return false;
	return str_cmp(s->packed_options, get_options(record)) == 0 &&
	       str_cmp(s->expected_cluster_id, get_cluster_id(record)) == 0;
}

const char *source_get_problem(const struct source *s)
{
	return s->problem;
}

/* ---- addresses ------------------------------------------------------------------------------- */

static struct source_broker *find_broker(const struct source *s, int32_t id)
{
	for (int32_t i = 0; i < s->n_brokers; i++)
		if (s->brokers[i].id == id)
			return &s->brokers[i];
	return NULL;
}

const struct peer_addr *source_find_broker(const struct source *s, int32_t id)
{
	const struct source_broker *broker = find_broker(s, id);

	return broker ? &broker->address : NULL;
}

const struct peer_addr *source_get_candidate(const struct source *s, uint32_t turn)
{
	int32_t at = (int32_t)(turn % (uint32_t)(s->n_bootstrap + s->n_brokers));

	return at < s->n_bootstrap ? &s->bootstrap[at] : &s->brokers[at - s->n_bootstrap].address;
}

/* Brokers that are gone stay known, as a response may be stale, until the table is full. */
static void learn_broker(struct source *s, int32_t id, struct str host, int32_t port)
{
	char joined[sizeof(struct peer_addr) + 16];
	struct source_broker *broker;
	struct peer_addr address;
	struct text text;

	text_init(&text, joined, sizeof(joined));
	text_str(&text, host);
	text_printf(&text, ":%d", port);
	if (id < 0 || host.n == 0 || text.cut || memchr(host.at, '\0', host.n) ||
	    address_parse((struct str){ joined, text.n }, &address))
		return;
	if (!(broker = find_broker(s, id))) {
		if (s->n_brokers == BROKERS_MAX)
			s->n_brokers = 0;
		s->brokers = mem_grow(s->brokers, sizeof(*broker) * (size_t)(s->n_brokers + 1));
		broker = &s->brokers[s->n_brokers++];
	}
	*broker = (struct source_broker){ id, address };
}

bool source_accept_metadata(struct source *s, const struct metadata_response *out, struct text *why)
{
	struct str id = { out->cluster_id.at, size_min(out->cluster_id.n, CLUSTER_ID_MAX) };

	if (s->cluster_id.n == 0 && id.n > 0)
		s->cluster_id = arena_str(&s->mem, id);
	if (s->cluster_id.n > 0 && !str_eq(s->cluster_id, id)) {
		text_printf(why, "belongs to a different cluster (its id is ");
		text_shown(why, id.n ? id : STR("missing"));
		text_printf(why, ", not ");
		text_shown(why, s->cluster_id);
		text_printf(why, "): correct the address, or create a new mirror for that cluster");
		return false;
	}
	for (int32_t i = 0; i < i32_min(out->n_brokers, BROKERS_MAX); i++)
		learn_broker(s, out->brokers[i].node_id, out->brokers[i].host,
			     out->brokers[i].port);
	return true;
}

void source_learn_coordinators(struct source *s, int16_t version, const void *response)
{
	const struct find_coordinator_response *out = response;

	if (version < 4 && !out->error_code)
		learn_broker(s, out->node_id, out->host, out->port);
	for (int32_t i = 0; i < out->n_coordinators; i++)
		if (!out->coordinators[i].error_code)
			learn_broker(s, out->coordinators[i].node_id, out->coordinators[i].host,
				     out->coordinators[i].port);
}
