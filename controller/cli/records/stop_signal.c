/* stop_signal.c - see stop_signal.h. */
#include "controller/cli/records/stop_signal.h"

#include <signal.h>
#include <unistd.h>

static volatile sig_atomic_t received, is_overdue;

static void on_alarm(int number)
{
	(void)number;
	is_overdue = 1;
	alarm(1);
}

/* An immediate repetition is ignored: timeout(1) signals both its child and the process group. */
static void on_stop(int number)
{
	if (is_overdue) {
		signal(number, SIG_DFL);
		raise(number);
	} else if (!received) {
		received = number;
		alarm(1);
	}
}

void stop_signal_catch(void)
{
	static const int numbers[] = { SIGINT, SIGTERM, SIGHUP };
	struct sigaction old;

	for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
		sigaction(numbers[i], NULL, &old);
		if (numbers[i] != SIGHUP || old.sa_handler != SIG_IGN) /* nohup */
			sigaction(numbers[i], &(struct sigaction){ .sa_handler = on_stop }, NULL);
	}
	sigaction(SIGALRM, &(struct sigaction){ .sa_handler = on_alarm }, NULL);
	signal(SIGPIPE, SIG_IGN);
}

int stop_signal_get(void)
{
	return received;
}

bool stop_signal_is_overdue(void)
{
	return is_overdue;
}

void stop_signal_finish(int number)
{
	signal(SIGALRM, SIG_IGN);
	signal(SIGPIPE, SIG_DFL);
	if (!number)
		return;
	signal(number, SIG_DFL);
	raise(number);
}
