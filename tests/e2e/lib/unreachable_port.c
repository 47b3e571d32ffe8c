/* unreachable_port.c - preloaded into a command: it has no route to the IPv4 port
 * $UNREACHABLE_PORT, which the servers still reach. */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int connect(int fd, const struct sockaddr *to, socklen_t size)
{
	const char *port = getenv("UNREACHABLE_PORT");

	if (port && to->sa_family == AF_INET &&
	    ntohs(((const struct sockaddr_in *)(const void *)to)->sin_port) ==
		    strtol(port, NULL, 10)) {
		errno = EHOSTUNREACH;
		return -1;
	}
	return (int)syscall(SYS_connect, fd, to, size);
}
