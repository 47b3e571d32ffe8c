/* floor_answers.c - what this machine charges for answering at all: one recv and one send for each
 * heartbeat, and nothing between them.  Prints where it listens, and goes on until it is killed. */
#include "common/base/base.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

#define EVENTS_MAX 256

static void watch(int all, int fd)
{
	ASSERT(fd >= 0 && !setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)));
	ASSERT(!epoll_ctl(all, EPOLL_CTL_ADD, fd, &(struct epoll_event){ EPOLLIN, { .fd = fd } }));
}

static void answer(int fd)
{
	static const uint8_t no_error[14] = { [3] = 10 }; /* Heartbeat 1 */
	static uint8_t question[512];

	if (recv(fd, question, sizeof(question), 0) <= 0 ||
	    send(fd, no_error, sizeof(no_error), MSG_NOSIGNAL) <= 0)
		close(fd);
}

int main(void)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	int all = epoll_create1(0), door = socket(AF_INET, SOCK_STREAM, 0);
	static struct epoll_event ready[EVENTS_MAX];
	socklen_t len = sizeof(at);

	ASSERT(!bind(door, (struct sockaddr *)&at, len) && !listen(door, SOMAXCONN) &&
	       !getsockname(door, (struct sockaddr *)&at, &len));
	watch(all, door);
	printf("127.0.0.1:%d\n", ntohs(at.sin_port));
	fflush(stdout);
	for (;;)
		for (int i = epoll_wait(all, ready, EVENTS_MAX, -1); i-- > 0;)
			if (ready[i].data.fd == door)
				watch(all, accept(door, NULL, NULL));
			else
				answer(ready[i].data.fd);
}
