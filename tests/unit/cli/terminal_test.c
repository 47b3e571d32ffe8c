/* terminal_test.c - the filter gives the same output wherever stdio splits the text. */
#include "common/base/text.h"
#include "controller/cli/base/terminal.h"
#include "tests/lib/test.h"

#include <pty.h>
#include <unistd.h>

TEST(characters_and_colours_survive_any_split)
{
	static const char want[] =
		"\\x1b\033[1m\xe2\x82\xac\\u202e\\xf0\xc3\xa9\\xff\t\\x1b[1m\\xc3\n";
	FILE *real_out = stdout, *real_err = stderr;
	int saved = dup(STDOUT_FILENO), master, slave;
	char text[64], got[sizeof(want)] = "";
	bool is_same = true;
	struct termios mode = { 0 };

	cfmakeraw(&mode);
	ASSERT(openpty(&master, &slave, NULL, &mode, NULL) == 0);
	fflush(stdout);
	dup2(slave, STDOUT_FILENO);
	terminal_install_filters();
	snprintf(text, sizeof(text),
		 "\033%s[1m\xe2\x82\xac\xe2\x80\xae\xf0\xc3\xa9\xff\t\033[1m\xc3\n",
		 terminal_get_escape());
	for (int split = 0; text[split] && is_same; split++) {
		printf("%.*s", split, text);
		fflush(stdout);
		fputs(text + split, stdout);
		memset(got, 0, sizeof(got));
		for (size_t n = 0; n + 1 < sizeof(got) && !strchr(got, '\n'); n++)
			ASSERT(read(master, got + n, 1) == 1);
		is_same = strcmp(got, want) == 0;
	}
	fclose(stdout);
	fclose(stderr);
	stdout = real_out;
	stderr = real_err;
	dup2(saved, STDOUT_FILENO);
	EXPECT_Z(got, want);
}
