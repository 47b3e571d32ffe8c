/* store_client.c - see store_client.h. */
#include "controller/cli/client/store_client.h"

#include "common/base/conf/properties.h"
#include "common/env/config_providers.h"
#include "common/env/store_options.h"
#include "common/env/whole_file.h"
#include "common/store/open.h"

#define CONFIG_BYTES_MAX (1 << 20)

bool store_client_is_url(const char *text)
{
	size_t n = strcspn(text, ":/");

	return n > 0 && str_has_prefix(str_of(text + n), STR("://"));
}

/* Other options are not resolved: their providers may work only on the broker's machine. */
static int read_options(struct cli *c, const char *path, struct conf_store *options)
{
	struct config_providers providers = { .mem = &c->mem };
	char why[STORE_WHY_BYTES];
	const char *problem = NULL;
	struct properties *file;
	struct property p;
	struct str text;
	enum err e = ERR_OK;
	int error = whole_file_read(&c->mem, path, CONFIG_BYTES_MAX, &text);

	if (error)
		return cli_fail(c, CLI_USAGE, "cannot read %s: %s", path, strerror(error));
	config_providers_scan(&providers, text);
	file = properties_new(text);
	while (!e && !properties_next(file, &p, &problem)) {
		const char *where;

		if (!str_has_prefix(p.key, STR("remote.storage.")))
			continue;
		where = arena_printf(&c->mem, "%s:%d", path, p.line).at;
		e = config_providers_resolve(&providers, where, p.key, &p.value, why, sizeof(why));
		if (!e)
			e = conf_set(options, p.key, p.value, where, why, sizeof(why));
	}
	properties_free(file);
	if (problem)
		return cli_fail(c, CLI_USAGE, "%s:%d: %s", path, p.line, problem);
	return e ? cli_fail(c, CLI_USAGE, "%s", why) : CLI_OK;
}

int store_client_open(struct cli *c, const char *url, const char *config_path, struct store **out)
{
	struct conf_row rows[STORE_OPTION_ROWS];
	struct store_conf conf = { 0 };
	struct conf_store *options = conf_new(rows, store_options_get_rows(rows, 0), &conf);
	int code = config_path ? read_options(c, config_path, options) : CLI_OK;
	char buffer[STORE_WHY_BYTES];
	struct text why;

	text_init(&why, buffer, sizeof(buffer));
	if (url)
		conf.url = str_of(url);
	if (!code && conf.url.n == 0)
		code = cli_fail(
			c, CLI_USAGE,
			"no store is named: give its URL, or a file with remote.storage.url");
	if (!code && store_open(&conf, out, &why))
		code = cli_fail(c, CLI_USAGE, "%s", buffer);
	conf_free(options);
	return code;
}
