#include "common/env/config_providers.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/conf/placeholder.h"
#include "common/base/conf/properties.h"
#include "common/base/redact.h"
#include "common/base/text.h"
#include "common/env/kafka_variables.h"
#include "tests/lib/test.h"

#define PACKAGE "org.apache.kafka.common.config.provider."
#define PROVIDERS                                                                                  \
	"config.providers=env, file,dir,vault\n"                                                   \
	"config.providers.env.class=" PACKAGE "EnvVarConfigProvider\n"                             \
	"config.providers.file.class=" PACKAGE "FileConfigProvider\n"                              \
	"config.providers.dir.class=" PACKAGE "DirectoryConfigProvider\n"                          \
	"config.providers.vault.class=com.example.Vault\n"

/* Returns the value of the first option of a file, or the error.  Providers come after it. */
static const char *resolve(const char *lines)
{
	static char result[1024];
	struct arena mem;
	struct config_providers p = { .mem = &mem };
	struct str text;

	arena_init(&mem, CONFIG_PROVIDERS_ARENA_BYTES);
	text = arena_printf(&mem, "%s\n" PROVIDERS, lines);
	config_providers_scan(&p, text);
	if (!config_providers_resolve_file(&p, "f", &text, result, sizeof(result))) {
		struct properties *file = properties_new(text);
		struct property one;
		const char *unused;

		EXPECT_OK(properties_next(file, &one, &unused));
		(void)snprintf(result, sizeof(result), "%.*s", (int)one.value.n, one.value.at);
		EXPECT_OK(properties_next(file, &one, &unused));
		if (lines[0] == '#')
			(void)snprintf(result, sizeof(result), "%d", one.line);
		properties_free(file);
	}
	arena_fini(&mem);
	return result;
}

static void expect_error(const char *lines, const char *cause)
{
	const char *why = resolve(lines);

	if (strncmp(why, "f:", 2) != 0 || !strstr(why, cause))
		FAIL("%s: got '%s', want '%s'", lines, why, cause);
}

static void write_file(const char *path, struct str content)
{
	FILE *f = fopen(path, "we");

	ASSERT(f);
	EXPECT_EQ(fwrite(content.at, 1, content.n, f), content.n);
	EXPECT_OK(fclose(f));
}

TEST(a_placeholder_has_a_colon)
{
	struct placeholder p;

	EXPECT(!placeholder_is_in(STR("RULE:^CN=(?<cn>.*)$/${cn}/L,RULE:a:b/${x}/")));
	EXPECT(!placeholder_is_in(STR("${env:OPEN")));
	EXPECT(!placeholder_is_in((struct str){ 0 }));
	EXPECT(placeholder_find(STR("${cn}${file:/p:a:b}c"), &p));
	EXPECT_STR(p.text, "${file:/p:a:b}");
	EXPECT_STR(p.path, "/p");
	EXPECT_STR(p.key, "a:b");
}

TEST(variables_are_resolved_once_and_unchanged)
{
	EXPECT_OK(setenv("A", "back\\slash\nnew=line ${env:B}", 1));
	EXPECT_OK(setenv("B", "", 1));
	EXPECT_Z(resolve("k=<${env:A}|${env:B}|${cn}>"), "<back\\slash\nnew=line ${env:B}||${cn}>");
	EXPECT_Z(resolve("#\nk=${env:A}\\\n more\n\nnext=1"), "5");
	EXPECT_Z(resolve("k=x${env:B}\nconfig.providers.env.param.allowlist.pattern=BB|B"), "x");
	expect_error("k=${env:B}\nconfig.providers.env.param.allowlist.pattern=B.",
		     "does not match");
	expect_error("k=${env:BB}\nconfig.providers.env.param.allowlist.pattern=B",
		     "does not match");
	expect_error("k=${env:B}\nconfig.providers.env.param.allowlist.pattern=(",
		     "not a valid regular");
}

TEST(an_unresolved_placeholder_is_an_error)
{
	expect_error("\nk=${env:NOT_SET}",
		     "f:2: k: cannot resolve ${env:NOT_SET}: the environment");
	expect_error("k=${HOST:-localhost}", "not listed in config.providers");
	expect_error("k=${vault:a:b}", "config.providers.vault.class must be");
	expect_error("k=${env:A:default}", "no default");
	expect_error("k=${file:key}", "needs a path");
	expect_error("k=${file:/dev/zero:key}", "longer than 1 MiB");
	expect_error("config.providers.x.class=${env:PATH}", "take no placeholders");
	expect_error("k=${env:PATH}\nbad=\\uZ", "f:2: \\u must be");
	EXPECT(!strstr(resolve("ssl.key.password=x${my:pass}"), "my:pass"));
}

TEST(files_are_read_as_people_save_them_and_only_where_allowed)
{
	char here[4096], lines[8192];

	ASSERT(getcwd(here, sizeof(here)) && !chdir(test_tmpdir()));
	EXPECT_OK(mkdir("in", 0700) || mkdir("inner", 0700) || symlink("../inner/p", "in/link"));
	write_file("in/p", STR("\xef\xbb\xbfk=old\r\nk = new\r\n"));
	write_file("in/echoed", STR("\xef\xbb\xbfs3cret\r\n"));
	write_file("in/utf16", STR("\xff\xfes\0003\0\r\0\n\0"));
	write_file("inner/p", STR("k=outside"));
	EXPECT_Z(resolve("k=${file:in/p:k},${dir:in:echoed},${dir:in:utf16}."), "new,s3cret,s3.");
	expect_error("k=${file:in/p:other}", "no such key");
	expect_error("k=${dir:in:none}", "No such file");
	expect_error("k=${dir:in:../inner/p}", "without a slash");
	expect_error("k=${dir:in:p}\nconfig.providers.dir.param.allowed.paths=in", "absolute");
	for (int i = 0; i < 4; i++) {
		static const char *const paths[] = { "in/p", "inner/p", "in/../inner/p",
						     "in/link" };

		(void)snprintf(
			lines, sizeof(lines),
			"k=${file:%s:k}\nconfig.providers.file.param.allowed.paths=/no, %s/in/",
			paths[i], test_tmpdir());
		if (i == 0)
			EXPECT_Z(resolve(lines), "new");
		else
			expect_error(lines, "outside the provider's allowed.paths");
	}
	EXPECT_OK(chdir(here));
}

static const char *redact(const char *message)
{
	static char out[256];
	struct text t;

	text_init(&t, out, sizeof(out));
	redact_text(&t, str_of(message));
	return out;
}

TEST(messages_show_the_placeholder)
{
	EXPECT_OK(setenv("LIST", "/first/path,/a/second/and/longer/path", 1));
	EXPECT_OK(setenv("ID", "7", 1));
	EXPECT_OK(setenv("PASSWORD", "alice-1", 1));
	(void)resolve("dirs=${env:LIST}\nid=${env:ID}\nssl.key.password=${env:PASSWORD}");
	EXPECT_Z(redact("no /first/path/t-0"), "no ${env:LIST}/t-0");
	EXPECT_Z(redact("cut: /a/second/and/longer"), "cut: ${env:LIST}");
	EXPECT_Z(redact("f:7: id=7: not 7, n=70"), "f:7: id=${env:ID}: not 7, n=70");
	EXPECT_Z(redact("user alice-1"), "user alice-1");
	EXPECT_OK(setenv("HOST", "broker", 1));
	(void)resolve("host=${env:HOST}");
	EXPECT_Z(redact("the broker at x://broker:1"), "the broker at x://${env:HOST}:1");
	EXPECT_Z(redact("broker"), "${env:HOST}");
	EXPECT_STR(redact_option("node", "id", STR("7")), "${env:ID}");
	EXPECT_STR(redact_option("other", NULL, STR("7")), "7");
}

TEST(variable_names_map_as_in_kafkas_image)
{
	char *const environment[] = { "KAFKA_A__B_C___D=x\\ty\nz",
				      "KAFKA_HEAP_OPTS=-Xmx1g",
				      "KAFKA_OPTS=-Da",
				      "KAFKA_PORT_9092_TCP=x",
				      "PATH=/bin",
				      "CLUSTER_ID=c",
				      "KAFKA_PROCESS_ROLES=broker",
				      "KAFKA_Z=\\u",
				      "KAFKA_HEADLESS_SERVICE_HOST=x",
				      NULL };
	struct kafka_variable *v;
	struct arena mem;

	arena_init(&mem, 1 << 20);
	if (EXPECT_EQ(kafka_variables_list(&mem, environment, &v), 4)) {
		EXPECT_STR(v[0].key, "process.roles");
		EXPECT_STR(v[1].key, "cluster.id");
		EXPECT_STR(v[2].key, "a_b.c-d");
		EXPECT_STR(v[2].value, "x\ty\nz");
		EXPECT(!v[2].error && v[3].error);
	}
	arena_fini(&mem);
}
