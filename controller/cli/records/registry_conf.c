/* registry_conf.c - see registry_conf.h.  The options have the names of Confluent's Java client. */
#include "controller/cli/records/registry_conf.h"

#include "common/net/http_client.h"
#include "common/net/tls_fd.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/client_tls.h"

#include <stdio.h>

#define PREFIX "schema.registry."
#define REQUEST_MS_MAX 5000 /* a group's member must not block for long */
#define RESPONSE_BYTES_MAX (8 << 20)

/* With or without the prefix.  NULL if it is absent or empty. */
static const char *get_option(struct cli *cli, const char *name)
{
	struct str value = client_conf_get(cli, arena_printf(&cli->mem, PREFIX "%s", name).at);

	if (!value.n)
		value = client_conf_get(cli, name);
	return value.n ? cli_z(cli, value) : NULL;
}

static int read_credentials(struct cli *cli, struct http_client_conf *conf)
{
	const char *basic = get_option(cli, "basic.auth.credentials.source");
	const char *bearer = get_option(cli, "bearer.auth.credentials.source");

	if (!basic || str_same(str_of(basic), STR("USER_INFO")))
		conf->user_info = get_option(cli, "basic.auth.user.info");
	else if (!str_same(str_of(basic), STR("URL")))
		return cli_fail(cli, CLI_USAGE,
				"%s: basic.auth.credentials.source must be URL, or USER_INFO with "
				"basic.auth.user.info",
				client_conf_path(cli));
	if (bearer && !str_same(str_of(bearer), STR("STATIC_TOKEN")))
		return cli_fail(cli, CLI_USAGE,
				"%s: bearer.auth.credentials.source must be STATIC_TOKEN, with "
				"bearer.auth.token",
				client_conf_path(cli));
	conf->bearer_token = get_option(cli, "bearer.auth.token");
	return CLI_OK;
}

int registry_conf_open_client(struct cli *cli, struct http_client **out)
{
	struct http_client_conf conf = { .urls = cli_flag(cli, "schema-registry"),
					 .timeout_ms = i64_min(cli->timeout_ms, REQUEST_MS_MAX),
					 .bytes_max = RESPONSE_BYTES_MAX };
	struct str configured = client_conf_get(cli, PREFIX "url");
	char problem[256];
	struct text why;
	enum err e;

	*out = NULL;
	if (!conf.urls && !configured.n)
		return CLI_OK;
	if (!conf.urls)
		conf.urls = cli_z(cli, configured);
	if (configured.n && !str_eq(configured, str_of(conf.urls)))
		fprintf(stderr,
			"note: %s names another registry, so its credentials and TLS options are "
			"not used for --schema-registry\n",
			client_conf_path(cli));
	else if (read_credentials(cli, &conf) ||
		 (client_conf_path(cli) && strcasestr(conf.urls, "https://") &&
		  !client_tls_open(cli, PREFIX, &conf.trust)))
		return CLI_USAGE;
	text_init(&why, problem, sizeof(problem));
	e = net_http_client_create(&conf, out, &why);
	net_tls.close(conf.trust); /* the client has its own reference */
	return e ? cli_fail(cli, CLI_USAGE, "schema registry: %s", problem) : CLI_OK;
}
