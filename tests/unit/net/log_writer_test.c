/* A server's log lines and its end, each in a child process whose stderr is a pipe. */
#include "common/net/log_writer.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/net/service.h"
#include "tests/lib/test.h"

#define LINES 30000

static pid_t start_child(void (*run)(void), FILE **log)
{
	int fds[2];
	pid_t pid;

	EXPECT_EQ(pipe(fds), 0);
	pid = fork();
	ASSERT(pid >= 0);
	if (pid == 0) {
		dup2(fds[1], STDERR_FILENO);
		log_set_sink(NULL, NULL);
		log_writer_start();
		run();
		_exit(0);
	}
	close(fds[1]);
	*log = fdopen(fds[0], "r");
	ASSERT(*log);
	return pid;
}

static void log_many_lines(void)
{
	for (int i = 0; i < LINES; i++)
		log_info("files", "one of many lines that fill a pipe and both buffers",
			 F_I64("number", i));
}

static void log_and_pause(void)
{
	log_many_lines();
	(void)raise(SIGSTOP);
	for (int i = 0; i < 30 && !log_writer_flush(); i++)
		continue;
	log_settle(true);
	(void)log_writer_flush();
}

TEST(a_full_pipe_blocks_no_thread_and_dropped_lines_are_counted)
{
	long n_read = 0, n_dropped = 0, last = -1;
	char line[256];
	FILE *log;
	pid_t pid = start_child(log_and_pause, &log);
	int status = 0;

	EXPECT(waitpid(pid, &status, WUNTRACED) == pid && WIFSTOPPED(status));
	kill(pid, SIGCONT);
	while (fgets(line, sizeof(line), log)) {
		const char *value = strchr(line, '=');
		long number = value ? strtol(value + 1, NULL, 10) : -1;

		if (strstr(line, "were dropped")) {
			n_dropped += number;
			continue;
		}
		EXPECT(number > last);
		last = number;
		n_read++;
	}
	EXPECT(n_dropped > 0);
	EXPECT_EQ(n_read + n_dropped, LINES);
	EXPECT(waitpid(pid, &status, 0) == pid && status == 0);
	(void)fclose(log);
}

static void hang_while_stopping(void)
{
	log_many_lines();
	service_limit_stop(0);
	sleep(60);
}

TEST(a_stop_ends_although_it_hangs_and_stderr_is_blocked)
{
	FILE *log;
	pid_t pid = start_child(hang_while_stopping, &log);
	int status = 0;

	EXPECT(waitpid(pid, &status, 0) == pid && WIFEXITED(status) && WEXITSTATUS(status) == 1);
	(void)fclose(log);
}
