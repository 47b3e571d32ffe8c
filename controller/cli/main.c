/* main.c - the `weir` command. */
#include "common/env/files_posix.h"
#include "common/env/jaas_file.h"
#include "controller/cli/base/cli.h"
#include "controller/cli/base/terminal.h"

#include <signal.h>

int main(int argc, char **argv)
{
	files_open_standard();
	jaas_file_export_krb5_conf();
	terminal_install_filters();
	signal(SIGPIPE, SIG_DFL); /* `weir topics list | head` ends quietly */
	return cli_main(argc, argv);
}
