/* settings.c - see settings.h. */
#include "broker/shard/tasks/settings.h"

#include "common/base/text.h"
#include "common/base/version.h"
#include "common/crypto/crypto.h"
#include "common/meta/health/settings.h"

/* Options whose text is compared and shown. */
static const char *const plain_options[] = {
	"auto.create.topics.enable",    "message.max.bytes",
	"log.message.timestamp.type",   "log.flush.ack",
	"transaction.max.timeout.ms",   "group.min.session.timeout.ms",
	"group.max.session.timeout.ms",
};

struct builder {
	struct arena *mem;
	Weir__Settings *all;
};

static Weir__Setting *add_setting(struct builder *b, const char *name, struct str value)
{
	Weir__Setting *s = arena_must(b->mem, sizeof(*s));

	ASSERT(b->all->n_items < SETTINGS_MAX);
	weir__setting__init(s);
	s->name = (char *)(uintptr_t)name;
	s->value = (char *)(uintptr_t)arena_printf(b->mem, "%.*s", (int)value.n,
						   value.n ? value.at : "")
			   .at;
	return b->all->items[b->all->n_items++] = s;
}

/* Only 32 bits: enough to tell values apart, too few to confirm a guess of a long secret. */
static uint32_t digest_text(struct str text)
{
	uint8_t hash[HASH_SIZE_MAX];

	hash_of(HASH_SHA256, text, hash);
	return (uint32_t)hash[0] << 24 | (uint32_t)hash[1] << 16 | (uint32_t)hash[2] << 8 | hash[3];
}

/* With a separator the value is a set: order and blanks do not count. */
static void add_digest(struct builder *b, const char *name, struct str value, char separator)
{
	struct str item, rest = value;
	uint32_t sum = 0;
	Weir__Setting *s;

	if (!separator && value.n > 0)
		sum = digest_text(value);
	while (separator && str_cut(&rest, separator, &item))
		sum += str_trim(item).n > 0 ? digest_text(str_trim(item)) : 0;
	s = add_setting(b, name, value.n > 0 ? arena_printf(b->mem, "%08x", sum) : STR(""));
	s->has_is_digest = s->is_digest = true;
}

static void add_authorization(struct builder *b, const struct broker_conf *c)
{
	/* All accepted class names mean the same authorizer. */
	add_setting(b, "authorizer.class.name", c->authorizer.n > 0 ? STR("set") : STR(""));
	if (c->authorizer.n == 0)
		return;
	add_setting(b, "authorizer.report.only", str_of(c->authz_report_only ? "true" : "false"));
	add_setting(b, "allow.everyone.if.no.acl.found",
		    str_of(c->allow_everyone ? "true" : "false"));
	add_digest(b, "super.users", c->super_users, ';');
}

static const char *name_option(struct builder *b, const struct broker_listener *l,
			       const char *option)
{
	return arena_printf(b->mem, "%s of listener %.*s", option, (int)l->name.n, l->name.at).at;
}

static void add_listener(struct builder *b, const struct broker_listener *l, bool has_tls)
{
	static const char *const client_auth[] = { [TLS_AUTH_NONE] = "none",
						   [TLS_AUTH_REQUESTED] = "requested",
						   [TLS_AUTH_REQUIRED] = "required" };
	char mechanisms[128];
	struct text t;

	add_setting(b, name_option(b, l, "the security protocol"), l->protocol);
	if (has_tls) {
		add_setting(b, name_option(b, l, "ssl.client.auth"),
			    str_of(client_auth[l->tls.client_auth]));
		add_digest(b, name_option(b, l, "ssl.principal.mapping.rules"),
			   l->tls.principal_rules, '\0');
	}
	if (!l->sasl.is_on)
		return;
	text_init(&t, mechanisms, sizeof(mechanisms));
	for (int m = 0; m < SASL_MECHANISMS; m++)
		if (l->sasl.has[m]) {
			text_str(&t, t.n ? STR(",") : STR(""));
			text_str(&t, sasl_name((enum sasl_mechanism)m));
		}
	add_setting(b, name_option(b, l, "sasl.enabled.mechanisms"), str_of(mechanisms));
	if (l->sasl.has[SASL_GSSAPI])
		add_digest(b, name_option(b, l, "sasl.kerberos.principal.to.local.rules"),
			   l->sasl.by[SASL_GSSAPI].kerberos_rules, '\0');
}

Weir__Settings *settings_describe(const struct broker *broker, struct arena *mem)
{
	const struct broker_conf *c = broker->conf;
	struct builder b = { mem, arena_must(mem, sizeof(*b.all)) };

	weir__settings__init(b.all);
	b.all->items = arena_must(mem, SETTINGS_MAX * sizeof(*b.all->items));
	b.all->version = (char *)(uintptr_t)WEIR_VERSION;
	add_authorization(&b, c);
	add_digest(&b, "delegation.token.secret.key", c->delegation_secret, '\0');
	for (int32_t i = 0; i < c->n_listeners; i++)
		add_listener(&b, &c->listener[i], broker->tls[i] != NULL);
	for (size_t i = 0; i < ARRAY_LEN(plain_options); i++) {
		const struct conf_row *row =
			conf_find(broker->rows, broker->n_rows, str_of(plain_options[i]));

		if (row)
			add_setting(&b, plain_options[i], conf_value(broker->store, row));
	}
	return b.all;
}
