/* source.c - a source's options, cluster id and addresses; source_link.c has the connections. */
#include "broker/mirror/source_priv.h"

#include "common/env/address.h"
#include "common/env/sasl_provider.h"
#include "common/env/tls.h"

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
	const char *flaw = NULL;

	s->n_bootstrap = (int32_t)record->n_bootstrap;
	s->bootstrap_text = arena_must(&s->mem, sizeof(struct str) * record->n_bootstrap);
	for (int32_t i = 0; i < s->n_bootstrap; i++) {
		struct peer_addr address;
		const char *why;

		s->bootstrap_text[i] = arena_str(&s->mem, str_of(record->bootstrap[i]));
		if ((why = address_parse(s->bootstrap_text[i], &address)))
			flaw = arena_printf(&s->mem, "an address %s", why).at;
		else
			routes_add_bootstrap(&s->routes, str_of(address.host), address.port);
	}
	return flaw || s->routes.n > 0 ? flaw : "it has no address";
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

static const char *open_provider(struct source *s, const struct sasl_provider_ops *providers)
{
	const struct source_options *o = &s->options;
	struct sasl_provider_conf conf = {
		.is_oauth = o->mechanism == SASL_BEARER,
		.kerberos = { .principal = o->user,
			      .service = o->service,
			      .keytab_bytes = o->keytab },
		.oauth = { .url = o->token_url,
			   .client_id = o->user,
			   .secret = o->password,
			   .scope = o->scope,
			   .extensions = o->extensions,
			   .trusted = o->token_trusted },
	};
	struct text why;

	if (!providers)
		return "its SASL mechanism is not available";
	text_init(&why, arena_must(&s->mem, SASL_WHY_BYTES), SASL_WHY_BYTES);
	s->provider = providers->open(&conf, &why);
	return s->provider ? NULL : why.at;
}

struct source *source_new(struct env *env, const struct sasl_provider_ops *providers,
			  const Weir__MirrorRecord *record)
{
	struct source *s = mem_alloc(sizeof(*s));

	s->env = env;
	arena_init(&s->mem, SIZE_MAX);
	routes_init(&s->routes);
	map_init(&s->links, prng_u64(&env->prng));
	s->name = arena_printf(&s->mem, "%s", record->name).at;
	s->client_id = arena_printf(&s->mem, "weir-mirror-%s", record->name);
	s->packed_options = arena_str(&s->mem, get_options(record));
	s->routes.cluster_id = s->expected_cluster_id = arena_str(&s->mem, get_cluster_id(record));
	s->flaw = parse_bootstrap(s, record);
	if (!s->flaw)
		s->flaw = source_options_parse(s->packed_options, &s->mem, &s->options);
	if (!s->flaw && s->options.has_tls)
		s->flaw = open_tls(s);
	if (!s->flaw && s->options.has_sasl && !sasl_uses_password(s->options.mechanism))
		s->flaw = open_provider(s, providers);
	return s;
}

void source_free(struct source *s)
{
	if (!s)
		return;
	source_free_links(s);
	map_fini(&s->links);
	if (s->provider)
		s->provider->ops->close(s->provider);
	if (s->tls)
		s->env->peers->tls->close(s->tls);
	arena_fini(&s->mem);
	routes_fini(&s->routes);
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

int32_t source_count_addresses(const struct source *s)
{
	return i32_min(s->routes.n, SOURCE_ADDRESSES_MAX);
}

bool source_accept_metadata(struct source *s, const struct metadata_response *out, struct text *why)
{
	struct str id = { out->cluster_id.at, size_min(out->cluster_id.n, CLUSTER_ID_MAX) };

	if (s->routes.cluster_id.n == 0 && id.n > 0)
		s->routes.cluster_id = arena_str(&s->mem, id);
	if (!routes_learn_brokers(&s->routes, out)) {
		text_printf(why, "belongs to a different cluster (its id is ");
		text_shown(why, id.n ? id : STR("missing"));
		text_printf(why, ", not ");
		text_shown(why, s->routes.cluster_id);
		text_printf(why, "): correct the address, or create a new mirror for that cluster");
		return false;
	}
	return true;
}
