/* backup_settings.c - see backup_settings.h. */
#include "controller/cli/backup/backup_settings.h"

#include "common/base/arena_pb.h"
#include "common/wire/kerr.h"
#include "controller/cli/model/acls.h"
#include "controller/cli/model/configs.h"
#include "controller/cli/client/link.h"
#include "controller/cli/model/quotas.h"

#define SOURCE_TOPIC 1
#define REQUEST_RESOURCES 1000
#define REQUEST_ACLS 10000

static const char *const inherited_names[] = { "cleanup.policy", "retention.ms", "retention.bytes",
					       "delete.retention.ms", "min.compaction.lag.ms" };

const char *backup_config_value(Weir__Config *const *v, size_t n, const char *name)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(v[i]->name, name) == 0)
			return v[i]->value;
	return NULL;
}

static char *copy_text(struct arena *mem, struct str s)
{
	return str_null(s) ? NULL : (char *)(uintptr_t)arena_printf(mem, "%.*s", (int)s.n, s.at).at;
}

void backup_config_set(struct arena *mem, struct config_list *list, struct str name,
		       struct str value)
{
	Weir__Config *c = NULL;

	for (size_t i = 0; i < list->n; i++)
		if (str_eq(str_of(list->v[i]->name), name))
			c = list->v[i];
	if (!c) {
		weir__config__init(c = arena_must(mem, sizeof(*c)));
		c->name = copy_text(mem, name);
		BACKUP_PUSH(mem, list->v, list->n, c);
	}
	c->value = copy_text(mem, value);
}

static void take_default(struct arena *mem, const struct describe_configs_response_config *c,
			 struct config_list *out)
{
	int32_t k = 0;

	while (k < c->n_synonyms && c->synonyms[k].source == SOURCE_TOPIC)
		k++;
	for (size_t i = 0; i < ARRAY_LEN(inherited_names); i++)
		if (k < c->n_synonyms && !str_null(c->synonyms[k].value) &&
		    str_eq(c->name, str_of(inherited_names[i])))
			backup_config_set(mem, out, c->name, c->synonyms[k].value);
}

int backup_read_defaults(struct backup_cluster *c, const char *topic, struct config_list *out)
{
	const struct config_resource resource = { RESOURCE_TOPIC, topic };
	struct describe_configs_response said;
	int code;

	c->stalled_ms = 0;
	while (configs_ask(c->cli, &c->view, &resource, &said) || said.n_results != 1 ||
	       said.results->error_code) {
		backup_note_problem(c, "no broker describes the configs of %s", topic);
		if ((code = backup_cluster_retry(c, "read configs")))
			return code;
	}
	for (int32_t i = 0; i < said.results->n_configs; i++)
		take_default(&c->mem, &said.results->configs[i], out);
	return CLI_OK;
}

struct settings_copy {
	struct arena *mem;
	Weir__BackupManifest *manifest;
};

static void save_record(void *arg, const Weir__MetadataRecord *r)
{
	struct settings_copy *s = arg;
	ProtobufCAllocator memory = arena_pb(s->mem);
	Weir__MetadataRecord *copy;
	uint8_t *packed;
	size_t n;

	if (r->body_case != WEIR__METADATA_RECORD__BODY_ACL &&
	    r->body_case != WEIR__METADATA_RECORD__BODY_QUOTA &&
	    (r->body_case != WEIR__METADATA_RECORD__BODY_CONFIG ||
	     r->config->resource_type != IMAGE_GROUP))
		return;
	packed = arena_must(s->mem, weir__metadata_record__get_packed_size(r));
	n = weir__metadata_record__pack(r, packed);
	copy = weir__metadata_record__unpack(&memory, n, packed);
	ASSERT(copy);
	BACKUP_PUSH(s->mem, s->manifest->settings, s->manifest->n_settings, copy);
}

void backup_settings_save(struct backup_cluster *c, Weir__BackupManifest *m)
{
	image_dump(c->view.image, save_record, &(struct settings_copy){ &c->mem, m });
}

/* ---- restore --------------------------------------------------------------------------------- */

static Weir__AlterConfigsResource *build_resource(struct arena *mem, const struct config_change *c)
{
	Weir__AlterConfigsResource *r = arena_must(mem, sizeof(*r));

	weir__alter_configs_resource__init(r);
	r->type = c->type;
	r->name = copy_text(mem, str_of(c->name));
	for (size_t i = 0; i < c->configs.n; i++) {
		Weir__AlterConfig *one = arena_must(mem, sizeof(*one));

		weir__alter_config__init(one);
		one->name = c->configs.v[i]->name;
		one->value = c->configs.v[i]->value;
		one->op = one->value ? WEIR__CONFIG_OP__CONFIG_SET : WEIR__CONFIG_OP__CONFIG_DELETE;
		BACKUP_PUSH(mem, r->configs, r->n_configs, one);
	}
	return r;
}

static int alter_some(struct cli *cli, const struct config_change *v, size_t n)
{
	Weir__AlterConfigs alter = WEIR__ALTER_CONFIGS__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	int code;

	for (size_t i = 0; i < n; i++)
		BACKUP_PUSH(&cli->mem, alter.resources, alter.n_resources,
			    build_resource(&cli->mem, &v[i]));
	alter.has_timeout_ms = true;
	alter.timeout_ms = cli_wait_ms(cli);
	request.body_case = WEIR__REQUEST__BODY_ALTER_CONFIGS;
	request.alter_configs = &alter;
	if ((code = link_call(cli, &request, "set configs", &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_CONFIGS)
		return link_fail_unexpected(cli, "set configs");
	for (size_t i = 0; i < response->configs->n_resources; i++) {
		const Weir__ConfigResult *r = response->configs->resources[i];

		if (r->code)
			return cli_fail_code(cli, r->code, str_of(r->message), "set configs of %s",
					     r->name);
	}
	return CLI_OK;
}

int backup_alter_configs(struct cli *cli, const struct config_change *v, size_t n)
{
	int code = CLI_OK;

	for (size_t i = 0; !code && i < n; i += REQUEST_RESOURCES)
		code = alter_some(cli, v + i, size_min(n - i, REQUEST_RESOURCES));
	return code;
}

static int restore_group_config(struct backup_cluster *c, const Weir__ConfigRecord *r)
{
	struct config_change change = { IMAGE_GROUP, r->resource, { 0 } };

	if (!str_null(image_group_config(c->view.image, str_of(r->resource), str_of(r->name))))
		return CLI_OK;
	backup_config_set(&c->cli->mem, &change.configs, str_of(r->name), str_of(r->value));
	return backup_alter_configs(c->cli, &change, 1);
}

static bool is_same_quota(const Weir__QuotaRecord *a, const Weir__QuotaRecord *b)
{
	bool is_same = a->n_entity == b->n_entity && strcmp(a->key, b->key) == 0;

	for (size_t i = 0; is_same && i < a->n_entity; i++)
		is_same = strcmp(a->entity[i]->type, b->entity[i]->type) == 0 &&
			  str_eq(str_of(a->entity[i]->name), str_of(b->entity[i]->name));
	return is_same;
}

static int restore_quota(struct cli *cli, const Weir__BackupManifest *now, Weir__QuotaRecord *r)
{
	struct quota_entity entity = { 0 };

	for (size_t i = 0; i < now->n_settings; i++)
		if (now->settings[i]->body_case == WEIR__METADATA_RECORD__BODY_QUOTA &&
		    is_same_quota(now->settings[i]->quota, r))
			return CLI_OK;
	for (size_t i = 0; i < r->n_entity; i++)
		for (int p = 0; p < QUOTA_PARTS; p++)
			if (strcmp(r->entity[i]->type, quota_part_name((enum quota_part)p)) == 0) {
				entity.has[p] = true;
				entity.name[p] = str_of(r->entity[i]->name);
			}
	return quotas_change(cli, &entity, &r, 1);
}

int backup_settings_restore(struct backup_cluster *c, const Weir__BackupManifest *m)
{
	Weir__BackupManifest now = WEIR__BACKUP_MANIFEST__INIT;
	int code = CLI_OK;

	backup_settings_save(c, &now);
	for (size_t i = 0; !code && i < m->n_settings; i++) {
		const Weir__MetadataRecord *r = m->settings[i];

		if (r->body_case == WEIR__METADATA_RECORD__BODY_QUOTA)
			code = restore_quota(c->cli, &now, r->quota);
		else if (r->body_case == WEIR__METADATA_RECORD__BODY_CONFIG)
			code = restore_group_config(c, r->config);
	}
	return code;
}

/* Those of the cluster resource go into the last request: they decide who may create ACLs. */
int backup_acls_restore(struct backup_cluster *c, const Weir__BackupManifest *m)
{
	Weir__AclRecord **v = NULL;
	int code = CLI_OK;
	size_t n = 0;

	for (int of_cluster = 0; of_cluster <= 1; of_cluster++)
		for (size_t i = 0; i < m->n_settings; i++)
			if (m->settings[i]->body_case == WEIR__METADATA_RECORD__BODY_ACL &&
			    (m->settings[i]->acl->resource_type == ACL_CLUSTER) == of_cluster)
				BACKUP_PUSH(&c->mem, v, n, m->settings[i]->acl);
	for (size_t done = 0; !code && done < n;) {
		Weir__AlterAcls alter = WEIR__ALTER_ACLS__INIT;
		Weir__AclResults *results;

		alter.create = v + done;
		alter.n_create = (n - done - 1) % REQUEST_ACLS + 1;
		done += alter.n_create;
		code = acls_change(c->cli, &alter, "restore ACLs (--no-acls skips them)", &results);
	}
	return code;
}
