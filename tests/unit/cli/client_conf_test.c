#include "controller/cli/client/client_conf.h"
#include "controller/cli/base/files.h"
#include "tests/lib/test.h"

#include <stdlib.h>

static void write_conf(struct cli *cli, const char *name, struct str text)
{
	const char *path = arena_printf(&cli->mem, "%s/%s", test_tmpdir(), name).at;

	EXPECT_OK(file_write_new(path, text));
	cli->given[cli->n_given].name = "command-config";
	cli->given[cli->n_given++].value = path;
}

TEST(a_file_is_read_as_kafkas_tools_read_it)
{
	struct cli cli = { 0 };

	arena_init(&cli.mem, 1 << 20);
	write_conf(&cli, "client.properties",
		   STR("# mine\r\nsecurity.protocol = SASL_PLAINTEXT\r\nacks=all\r\n"
		       "sasl.jaas.config=org.x.ScramLoginModule required \\\r\n"
		       "  username=\"a\" \\\r\n  password=\"b=c\";\r\n"));
	EXPECT(client_conf_load(&cli));
	EXPECT_STR(client_conf_get(&cli, "security.protocol"), "SASL_PLAINTEXT");
	EXPECT_STR(client_conf_get(&cli, "sasl.jaas.config"),
		   "org.x.ScramLoginModule required username=\"a\" password=\"b=c\";");
	EXPECT(str_null(client_conf_get(&cli, "sasl.mechanism")));
	arena_fini(&cli.mem);
}

TEST(a_flag_wins_over_the_environment_and_no_file_is_fine)
{
	struct cli cli = { 0 };

	arena_init(&cli.mem, 1 << 20);
	unsetenv("WEIR_COMMAND_CONFIG");
	EXPECT(client_conf_load(&cli));
	EXPECT(client_conf_path(&cli) == NULL);
	EXPECT(str_null(client_conf_get(&cli, "security.protocol")));
	setenv("WEIR_COMMAND_CONFIG", "/nowhere/client.properties", 1);
	EXPECT(!client_conf_load(&cli));
	write_conf(&cli, "chosen.properties", STR("a=b"));
	EXPECT(client_conf_load(&cli));
	EXPECT_STR(client_conf_get(&cli, "a"), "b");
	arena_fini(&cli.mem);
}
