/* hook.c - see hook.h. */
#include "controller/cli/chaos/faults/hook.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define POLL_MS 10
#define GUARD_FD 3
enum { STATUS_TIMED_OUT = -1, STATUS_NOT_STARTED = -2 }; /* beside those of waitpid */

static void set_signals(void (*action)(int))
{
	static const int signals[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE };

	for (size_t i = 0; i < ARRAY_LEN(signals); i++)
		signal(signals[i], action);
}

/* The command has a process group, so that a timeout also ends its ssh or kubectl. */
static int run_command(const struct hook_call *call, const char *step, const char *command)
{
	int64_t deadline_ms = cli_now_ms() + call->timeout_ms;
	int status = 0;
	pid_t pid;

	dprintf(STDOUT_FILENO, "--- hook.%s.%s\n", call->hook->name, step);
	pid = fork();
	if (pid < 0)
		return STATUS_NOT_STARTED;
	if (pid == 0) {
		setpgid(0, 0);
		set_signals(SIG_DFL);
		execl("/bin/sh", "sh", "-c", command, (char *)NULL);
		_exit(127);
	}
	setpgid(pid, pid);
	while (waitpid(pid, &status, WNOHANG) == 0) {
		if (cli_now_ms() >= deadline_ms) {
			kill(-pid, SIGKILL);
			waitpid(pid, NULL, 0);
			return STATUS_TIMED_OUT;
		}
		cli_sleep_ms(POLL_MS);
	}
	return status;
}

/* The guard keeps none of the runner's descriptors: their readers wait for the runner's end. */
static bool detach_guard(const struct hook_call *call, int fd)
{
	int log_fd = open(call->log_path, O_WRONLY | O_CREAT | O_APPEND, 0600);
	int null_fd = open("/dev/null", O_RDONLY);

	setsid();
	set_signals(SIG_IGN);
	if (log_fd < 0 || null_fd < 0 || dup2(null_fd, STDIN_FILENO) < 0 ||
	    dup2(log_fd, STDOUT_FILENO) < 0 || dup2(log_fd, STDERR_FILENO) < 0 ||
	    dup2(fd, GUARD_FD) < 0 || fcntl(GUARD_FD, F_SETFD, FD_CLOEXEC) < 0)
		return false;
	closefrom(GUARD_FD + 1);
	for (const char *const *variable = call->variables; *variable; variable++)
		putenv((char *)(uintptr_t)*variable);
	return true;
}

static no_return void run_guard(const struct hook_call *call, int fd)
{
	int status;
	char byte;

	if (!detach_guard(call, fd))
		_exit(1);
	status = run_command(call, "inject", call->hook->inject);
	(void)send(GUARD_FD, &status, sizeof(status), MSG_NOSIGNAL);
	while (read(GUARD_FD, &byte, 1) < 0 && errno == EINTR)
		continue;
	status = run_command(call, "undo", call->hook->undo);
	(void)send(GUARD_FD, &status, sizeof(status), MSG_NOSIGNAL);
	_exit(0);
}

static bool await_command(const struct hook_call *call, const char *step, struct text *why)
{
	int status = STATUS_NOT_STARTED;

	while (call->guard > 0 && recv(call->guard_fd, &status, sizeof(status), MSG_WAITALL) < 0 &&
	       errno == EINTR)
		continue;
	if (status == 0)
		return true;
	text_printf(why, "hook.%s.%s ", call->hook->name, step);
	if (status == STATUS_NOT_STARTED)
		text_printf(why, "could not be run");
	else if (status == STATUS_TIMED_OUT)
		text_printf(why, "was killed after hook.timeout, %lld ms",
			    (long long)call->timeout_ms);
	else if (WIFSIGNALED(status))
		text_printf(why, "was ended by signal %d", WTERMSIG(status));
	else
		text_printf(why, "exited with code %d", WEXITSTATUS(status));
	text_printf(why, "; its output is in %s", call->log_path);
	return false;
}

bool hook_inject(struct hook_call *call, struct text *why)
{
	int fds[2];

	call->guard = -1;
	call->guard_fd = -1;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0) {
		fflush(NULL);
		call->guard = fork();
		if (call->guard == 0) {
			close(fds[0]);
			run_guard(call, fds[1]);
		}
		close(fds[1]);
		call->guard_fd = fds[0];
	}
	return await_command(call, "inject", why);
}

bool hook_undo(struct hook_call *call, struct text *why)
{
	bool is_undone = true;

	if (call->guard > 0) {
		shutdown(call->guard_fd, SHUT_WR);
		is_undone = await_command(call, "undo", why);
		waitpid(call->guard, NULL, 0);
	}
	if (call->guard_fd >= 0)
		close(call->guard_fd);
	return is_undone;
}
